#!/usr/bin/env python3
"""The shipped alert rules fire on their faults, stay silent otherwise, and use only what a host exports."""

import json
import re
import subprocess
from pathlib import Path

from managed import ManagedTest
from support.program import TIMEOUT, main

ROOT = Path(__file__).resolve().parents[2]
RULES = ROOT / "examples/prometheus/alerts.yml"
PRIMARY = 'sluice_role{role="primary"}'

# A series, its values on a healthy host and with the fault, and the alerts that then fire.
CASES = [
    ('up{job="sluice"}', "1x30", "0x30", "Down"),
    (PRIMARY, "1x30", "0x30", "NotOnePrimary"),
    ('sluice_role{role="primary",instance="b"}', "0x30", "1x30", "NotOnePrimary"),
    ('sluice_role{role="primary",cluster="other"}', "1x30", "0x30", "NotOnePrimary"),
    ('sluice_degraded{reason="copy"}', "0x29 1", "1x30", "Degraded"),
    ('sluice_degraded{reason="disk"}', "0x30", "1x30", "Degraded DiskFull"),
    ("sluice_jobs_stuck", "0x30", "1x30", "JobsStuck"),
    ("sluice_client_connections", "80x30", "81x30", "ConnectionsNearLimit"),
    ("sluice_client_connections_limit", "100x30", "90x30", "ConnectionsNearLimit"),
    ("sluice_disk_free_bytes", "11x30", "9x30", "DiskLow"),
    ("sluice_disk_size_bytes", "100x30", "200x30", "DiskLow"),
    ("sluice_backup_last_success_timestamp_seconds", "0x9 540x9 1140x10", "0x30", "BackupOld"),
    ("sluice_backup_interval_seconds", "600x30", "10x30", "BackupOld"),
    ('sluice_backup_last_success_timestamp_seconds{instance="b"}', "0x30", "1x30", ""),
    ('sluice_backup_interval_seconds{instance="b"}', "0x30", "600x30", "BackupOld"),  # it has never made one
    ("sluice_copy_lag_seconds", "5x30", "0+60x30", "CopyBehind"),
    ("sluice_graph_unrepaired_files", "_x30", "1x30", "CopyDamaged"),
    ("sluice_scrub_repairs_total", "3x30", "0x20 1x9", "CopyRepaired"),
    ("sluice_scrub_failures_total", "0x20 1x9", "0+1x30", "ScrubFails"),
    ("sluice_primary_silence_seconds", "-1x30", "0+60x30", "PrimarySilent"),
    ("sluice_standbys", "0x30", "1x10 0x19", "NoStandby"),
    ('sluice_standbys{instance="b"}', "0x30", "1x10", "NoStandby"),  # of the primary before a failover
    ("sluice_uncopied_commits", "0x30", "2x30", "UncopiedCommits"),
    ("sluice_graph_disk_bytes", "80x30", "95x30", "NearQuota"),
    ("sluice_graph_quota_bytes", "100x30", "85x30", "NearQuota"),
    ("sluice_graph_retention_missing", "0x30", "1x30", "NoRetention"),
    ("sluice_worker_deaths_total", "1x30", "0x25 1x4", "WorkersDie"),
    ('sluice_maintenance_runs_total{outcome="failed"}', "0x30", "0x20 1x9", "MaintenanceFails"),
]


def scenario(changed: dict[str, str], alerts: str) -> dict[str, object]:
    series = {name: healthy for name, healthy, _, _ in CASES} | changed
    firing = [{"labels": f'{{alertname="Sluice{name}"}}', "value": 1} for name in alerts.split()]
    query = 'count by (alertname) (ALERTS{alertstate="firing"})'
    return {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [{"expr": query, "eval_time": "30m", "exp_samples": firing}],
    }


class Alerts(ManagedTest):
    def test_each_fault_fires_its_alerts_and_no_other(self) -> None:
        tested = {name for *_, alerts in CASES for name in alerts.split()}
        self.assertEqual(tested, set(re.findall(r"alert: Sluice(\w+)", RULES.read_text())))
        tests = [scenario({}, ""), *(scenario({name: faulty}, alerts) for name, _, faulty, alerts in CASES)]
        self.write("tests.yml", json.dumps({"rule_files": [str(RULES)], "tests": tests}))
        command = [str(ROOT / "build/prometheus/usr/bin/promtool"), "test", "rules", self.path("tests.yml")]
        done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_host_exports_each_metric_and_label_of_the_rules(self) -> None:
        self.manage(http=self.http_path, backup={"destination": "copy", "lag_seconds": 1})
        self.tenant("t", 1)
        page = self.fetch("/metrics")[1]
        missing = {
            (name, label)
            for name, label in re.findall(r"(sluice_\w+)(?:\{(.*?)\})?", RULES.read_text())
            if not re.search(rf"^{name}\{{.*{label}" if label else f"^# TYPE {name} ", page, re.MULTILINE)
        }
        self.assertEqual(missing, set())


if __name__ == "__main__":
    main()
