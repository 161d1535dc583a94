# Alert rules for Sluice's hosts (docs/guides/monitoring.md).
#
# Scrape the hosts as the job "sluice". If you run several primaries, give each one and its standbys a label "cluster".
# Raise the limits of SluiceCopyBehind and SluicePrimarySilent if lag_seconds or heartbeat_seconds exceeds 15.
groups:
  - name: sluice
    rules:
      - alert: SluiceDown
        expr: up{job="sluice"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The host does not answer. If it was the primary, promote a standby.

      - alert: SluiceNotOnePrimary
        expr: sum by (job, cluster) (sluice_role{role="primary"}) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No host takes writes, or more than one claims to. See /healthz on each.

      - alert: SluiceDegraded
        expr: sluice_degraded > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The host needs its operator. /healthz explains the reason.

      - alert: SluiceJobsStuck
        expr: sluice_jobs_stuck > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Jobs make no progress. `sluice top` shows them.

      - alert: SluiceConnectionsNearLimit
        expr: sluice_client_connections / sluice_client_connections_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: New clients will soon be refused. Raise `connections` in `api` or `bolt`, and the limit on descriptors.

      - alert: SluiceDiskLow
        expr: sluice_disk_free_bytes / sluice_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Less than a tenth of a disk is free. Set quotas, run gc or add space.

      - alert: SluiceDiskFull
        expr: sluice_degraded{reason="disk"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Writes fail for lack of space. Run gc, remove a tenant or add space.

      - alert: SluiceBackupOld
        expr: time() - sluice_backup_last_success_timestamp_seconds > 1.5 * sluice_backup_interval_seconds
          and sluice_backup_interval_seconds > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: A scheduled backup is overdue, or none has succeeded yet. The log has the cause.

      - alert: SluiceCopyBehind
        expr: sluice_copy_lag_seconds > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Commits are not being copied. The log has the cause.

      - alert: SluiceCopyDamaged
        expr: sluice_graph_unrepaired_files > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A graph differs from its copy. Run `sluice verify` and `sluice host verify`.

      - alert: SluiceCopyRepaired
        expr: increase(sluice_scrub_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Files of the copy were lost or damaged. Find out what changes them.

      - alert: SluiceScrubFails
        expr: increase(sluice_scrub_failures_total[1h]) > 5
        labels: {severity: warning}
        annotations:
          summary: The host cannot check its copy. The log has the cause.

      - alert: SluicePrimarySilent
        expr: sluice_primary_silence_seconds > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The standby does not hear the primary. A promotion may lose commits.

      - alert: SluiceNoStandby
        expr: sluice_standbys == 0 and ignoring (role) sluice_role{role="primary"} == 1
          and on (job, cluster) max_over_time(sluice_standbys[1d]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No standby follows the primary, although one did within the last day.

      - alert: SluiceUncopiedCommits
        expr: sluice_uncopied_commits > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A failover left commits on this machine. `sluice host uncopied` lists them.

      - alert: SluiceNearQuota
        expr: sluice_graph_disk_bytes / sluice_graph_quota_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A graph has used nine tenths of its quota.

      - alert: SluiceNoRetention
        expr: sluice_graph_retention_missing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A graph grows and keeps all of its history. Give it a retention.

      - alert: SluiceWorkersDie
        expr: increase(sluice_worker_deaths_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Processes of a graph were killed or have crashed. Check the memory and the log.

      - alert: SluiceMaintenanceFails
        expr: increase(sluice_maintenance_runs_total{outcome="failed"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: Compaction or gc of a graph fails. `sluice jobs` shows why.
