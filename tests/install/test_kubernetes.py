"""The manual's manifest for Kubernetes, against the published schemas and the image. No cluster is run."""

import re
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "build/kubernetes"))  # from scripts/setup

import yaml  # noqa: E402
from kubernetes_validate import ValidationError, validate  # noqa: E402
from support.program import main  # noqa: E402

PAGE = (ROOT / "docs/start/kubernetes.md").read_text(encoding="utf-8")
(MANIFEST,) = re.findall(r"(?ms)^```yaml\n(.*?)^```$", PAGE)


class Manifest(unittest.TestCase):
    def test_it_fits_the_schemas_that_the_page_names(self) -> None:
        (versions,) = re.findall(r"schemas of Kubernetes (1\.\d+) and (1\.\d+)", PAGE)
        for version in versions:
            for resource in yaml.safe_load_all(MANIFEST):
                self.assertEqual(validate(resource, version, strict=True), version)
        misspelled = next(yaml.safe_load_all(MANIFEST.replace("fsGroup", "fsgroup")))
        self.assertRaises(ValidationError, validate, misspelled, versions[-1], strict=True)

    def test_it_fits_the_image(self) -> None:
        workload, service = yaml.safe_load_all(MANIFEST)
        pod = workload["spec"]["template"]
        (container,) = pod["spec"]["containers"]
        image = (ROOT / "Dockerfile").read_text(encoding="utf-8").splitlines()
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        self.assertIn("EXPOSE {bolt} {http}".format(**ports), image)
        self.assertIn("VOLUME " + container["volumeMounts"][0]["mountPath"], image)
        self.assertIn("USER {0}:{0}".format(pod["spec"]["securityContext"]["fsGroup"]), image)
        self.assertEqual({port["name"]: port["port"] for port in service["spec"]["ports"]}, ports)
        self.assertEqual(service["spec"]["selector"], pod["metadata"]["labels"])


if __name__ == "__main__":
    main()
