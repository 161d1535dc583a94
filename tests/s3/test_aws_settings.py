"""Generated AWS settings select the same keys, region and endpoints as in botocore.

Only a mock on loopback is asked for keys. Every other endpoint is compared as text, and never resolved.
"""

import json
import logging
import os
import pwd
import random
import re
import subprocess
from pathlib import Path
from typing import Any
from unittest import mock

import botocore.exceptions
import botocore.loaders
import botocore.session
from s3.test_client import DRIVER
from support.aws_services import Issuer
from support.program import TIMEOUT, ProgramTest, main
from support.s3 import KEY_ID, without_aws

Settings = dict[str, str]
SEEDS = 400 if os.environ.get("SLUICE_LONG") else 30
LOADER = botocore.loaders.Loader()
REGIONS = ["us-east-1", "eu-west-3", "ap-south-2", "cn-north-1", "us-gov-west-1", "eusc-de-east-1", "us-iso-east-1"]
REGIONS += ["us-isob-east-1", "eu-isoe-west-1", "us-isof-south-1", "fips-us-west-2", "us-east-2-fips", "auto"]
FLAGS = ("use_fips_endpoint", "use_dualstack_endpoint", "ignore_configured_endpoint_urls")
BOOLEANS = ("true", "True", "false", "1")
ROLE = "arn:aws:iam::123456789012:role/a"
PROCESS = """printf '{"Version": 1, "AccessKeyId": "%s", "SecretAccessKey": "s"}'\n    process"""
KEYS = "aws_access_key_id = id\naws_secret_access_key = secret\n"


class UnsentError(Exception):
    """Carries the request that botocore was about to send."""


def unsent(client: Any, operation: str, **arguments: str) -> Any:
    def stop(request: Any, **_: object) -> None:
        raise UnsentError(request)

    client.meta.events.register("before-send", stop)
    try:
        getattr(client, operation)(**arguments)
    except UnsentError as stopped:
        return stopped.args[0]
    raise AssertionError("the request was sent")


class Generator(random.Random):
    """Each key and endpoint names its origin."""

    endpoint = ""

    def some(self, share: float, *groups: Settings) -> Settings:
        return {key: value for group in groups if self.random() < share for key, value in group.items()}

    def url(self, origin: str) -> str:
        by_name = self.endpoint.replace("127.0.0.1", "localhost")
        return self.choice(("", f"{self.endpoint}/{origin}", f"{by_name}/{origin}/"))

    def settings(self, origin: str, token: str, keys: float) -> Settings:
        secret = {"aws_secret_access_key": f"{origin}=#;secret"}
        return {
            **self.some(keys, {"aws_access_key_id": origin, **secret}),
            **self.some(0.4, {token: origin + "-token"}, {"region": self.choice(REGIONS)}),
            **self.some(0.2, secret, {"endpoint_url": self.url(origin)}, *({f: self.choice(BOOLEANS)} for f in FLAGS)),
        }

    def profile(self, origin: str, token: str, keys: float) -> Settings:
        s3 = self.some(0.6, {"addressing_style": self.choice(("path", "virtual", "auto"))})
        s3 |= self.some(0.3, *({f"use_{x}_endpoint": self.choice(BOOLEANS)} for x in ("accelerate", "dualstack")))
        nested = "".join(f"\n    {key} = {value}" for key, value in {"region": "nested", **s3}.items())
        leftover = {self.choice(("sso_start_url", "sso_region")): "leftover"}
        return self.settings(origin, token, keys) | self.some(0.3, {"s3": nested}, {"services": "own"}, leftover)

    def text(self, sections: dict[str, Settings]) -> str:
        lines = []
        for heading, settings in self.sample(list(sections.items()), len(sections)):
            indent = self.choice(("", "  ", "\t"))
            lines.append(f"[{heading}]" + self.choice(("", " # note")))
            for key, value in self.sample(list(settings.items()), len(settings)):
                lines.append(indent + self.choice((key, key.upper())) + self.choice(("=", " = ", ":\t")) + value)
                lines += self.choice(([], [], [" "], ["# region = no"], ["      ; [other]"]))
        return "\n".join(lines).replace("\n", self.choice(("\n", "\r\n", "\r")))


class AwsSettings(ProgramTest):
    def setUp(self) -> None:
        super().setUp()
        logging.disable(logging.WARNING)
        self.issuer = Issuer()
        self.addCleanup(self.issuer.close)
        os.mkdir(self.path(".aws"))
        self.environment = without_aws(self.environment) | {
            "HOME": str(self.folder),
            "no_proxy": "*",
            "BOTO_CONFIG": "",
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.issuer.endpoint,
            "AWS_S3_US_EAST_1_REGIONAL_ENDPOINT": "regional",
        }
        self.container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.issuer.endpoint + "/container"}

    def ours(self, variables: Settings, bucket: str = "data") -> Any:
        """The key id, secret, token, region, bucket's URL and STS's URL; or the error's text."""
        self.issuer.issued = 0
        printed = subprocess.check_output(
            [DRIVER, "s3://" + bucket], input=b"settings\n", env=self.environment | variables, timeout=TIMEOUT
        )
        reply = json.loads(printed.splitlines()[-1])
        return reply.get("text") or [text.rstrip("/") for text in reply["settings"]]

    def theirs(self, variables: Settings, bucket: str) -> list[str]:
        self.issuer.issued = 0
        with mock.patch.dict(os.environ, self.environment | variables, clear=True):
            session = botocore.session.Session()
            session.register_component("data_loader", LOADER)
            session.register(
                "before-send.sts.AssumeRoleWithWebIdentity",
                lambda request, **_: self.assertEqual(request.url, self.issuer.endpoint + "/"),
            )
            region = session.get_config_variable("region") or "us-east-1"
            s3 = unsent(session.create_client("s3", region), "head_object", Bucket=bucket, Key="k")
            sts = unsent(session.create_client("sts", region), "get_caller_identity")
            keys = session.get_credentials().get_frozen_credentials()
        region = s3.headers["Authorization"].decode().split("/")[2]
        # Two addresses of botocore's that cannot serve the bucket.
        url = re.sub(r"my\.data\.(127\..*)", r"\1/my.data", s3.url.removesuffix("/k"))
        if re.search("cn-|-gov-|-iso|eusc-", region):
            url = re.sub(r"-accelerate(\.dualstack)?", rf"\1.{region}", url)
        return [keys.access_key, keys.secret_key, keys.token or "", region, url, sts.url.rstrip("/")]

    def generate(self, seed: int) -> tuple[Settings, str]:
        """Avoids the differences that the manual lists."""
        dice = Generator(seed)
        dice.endpoint = self.issuer.endpoint
        token = dice.choice(("aws_session_token", "aws_security_token"))
        name = dice.choice(("default", "default", "work", "a b"))
        variables = {
            "AWS_" + key.removeprefix("aws_").replace("region", "default_region").upper(): value
            for key, value in dice.settings("variables", token, 0.2).items()
        }
        variables |= dice.some(0.1, *({"AWS_ENDPOINT_URL_" + x: dice.url(x)} for x in ("S3", "STS")))
        variables |= dice.some(0.8, self.container)
        if name != "default":
            variables[dice.choice(("AWS_PROFILE", "AWS_DEFAULT_PROFILE"))] = name
        if dice.random() < 0.1:  # the last two keep both programs at the mock
            variables |= {"AWS_WEB_IDENTITY_TOKEN_FILE": self.path(self.write("proof", "proof")), "AWS_ROLE_ARN": ROLE}
            variables |= {"AWS_ENDPOINT_URL_STS": dice.endpoint, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false"}
        process = dice.some(0.2, {"credential_process": PROCESS})
        user = pwd.getpwuid(os.getuid())
        homes = [str(self.folder), "~", "$HOME", "${HOME}"]
        if os.access(user.pw_dir, os.X_OK):
            homes.append(f"~{user.pw_name}/{os.path.relpath(self.folder, os.path.realpath(user.pw_dir))}")
        for file, variable in (("credentials", "AWS_SHARED_CREDENTIALS_FILE"), ("config", "AWS_CONFIG_FILE")):
            headings = dice.sample((name, "DEFAULT", "other"), dice.randrange(4))
            headings += [dice.choice(('profile "%s"', "profile  '%s'")) % name]
            keys = 0 if process and file == "config" else 0.4
            sections = {x: dice.profile(f"{file}{i}", token, keys) | process for i, x in enumerate(headings)}
            sections["services own"] = {x: "\n    endpoint_url = " + dice.url(x) for x in ("s3", "sts")}
            self.write(".aws/" + file, "[default]\n" + KEYS)
            path = dice.choice((".aws/" + file, file, file + "$NOT_SET${"))
            Path(self.path(path)).write_bytes(dice.text(sections).encode())
            if not path.startswith("."):
                variables[variable] = f"{dice.choice(homes)}/{path}"
        return variables, dice.choice(("data", "data", "my.data"))

    def test_generated_settings(self) -> None:
        compared = 0
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                case = self.generate(seed)
                ours = self.ours(*case)
                try:
                    self.assertEqual(ours, self.theirs(*case))
                    compared += 1
                except botocore.exceptions.NoCredentialsError:
                    self.assertRegex(ours, "(no|incomplete) credentials")
                except botocore.exceptions.EndpointVariantError:  # its older table lacks what its rules have
                    self.assertRegex(str(ours), "-iso|(no|incomplete) credentials")
                except botocore.exceptions.BotoCoreError as error:
                    if "does not support FIPS" in str(error):
                        self.assertIn("AWS_USE_FIPS_ENDPOINT", ours)
                    else:  # Sluice does without acceleration where there is none
                        self.assertRegex(str(error), "(?i)accelerate")
                        self.assertNotIn("accelerate", str(ours))
        self.assertGreater(compared, SEEDS * 0.7)

    def test_names_that_are_no_subdomain_and_an_accelerated_endpoint(self) -> None:
        self.write(".aws/config", "[default]\n" + KEYS)
        accelerated = {"AWS_ENDPOINT_URL_S3": "https://s3-accelerate.amazonaws.com"}
        for case in (({}, "Old_Name"), ({}, "x" * 64), ({}, "data-"), (accelerated, "data")):
            self.assertEqual(self.ours(*case), self.theirs(*case))

    def test_unsupported_settings_are_refused_by_name(self) -> None:
        for key in ("role_arn", "sso_account_id", "sso_role_name", "login_session"):
            self.write(".aws/config", f"[default]\nsso_session = s\n{key} = x\n")
            self.assertIn(key, self.ours(self.container))
        self.write(".aws/config", "")
        for name in ("AWS_CREDENTIAL_FILE", "BOTO_CONFIG"):
            self.assertIn(name, self.ours({name: "keys"}))
        self.assertIn("directory buckets", self.ours(self.container, "data--usw2-az1--x-s3"))

    def test_differences_from_botocore(self) -> None:
        literal = self.path(self.write("$HOME", "[default]\n" + KEYS))
        self.write(".boto", "[Credentials]\n" + KEYS)
        for credentials, config, variables, expected in (
            ("", KEYS + "credential_process = false", {}, "id"),
            ("aws_access_key_id = id", "aws_secret_access_key = apart", {}, "apart"),
            ("aws_access_key_id =", KEYS, {"AWS_CONFIG_FILE": "", "AWS_PROFILE": ""}, "id"),
            (KEYS + "aws_security_token = old\naws_session_token = new", "", {}, "new"),
            (KEYS, "region = first\nregion = second\n[default]\nregion = third", {}, "first"),
            ("", f"credential_process = {PROCESS}\n  region = indented", {}, "indented"),
            (KEYS, "", {"AWS_REGION": "a", "AWS_DEFAULT_REGION": "b"}, "a"),
            (KEYS, "region = aws-global", {}, "https://data.s3.us-east-1.amazonaws.com"),
            ("", "", {"AWS_CONFIG_FILE": literal, "AWS_SHARED_CREDENTIALS_FILE": "~"}, "id"),
            ("", "", {**self.container, "BOTO_CONFIG": "~/.boto"}, KEY_ID),
        ):
            self.write(".aws/credentials", "\ufeff[default]\n" + credentials)
            self.write(".aws/config", "[default]\n" + config)
            self.assertIn(expected, list(self.ours(variables)))


if __name__ == "__main__":
    main()
