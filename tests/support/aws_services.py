"""STS, a container's credentials endpoint and instance metadata, as one loopback server that issues numbered keys.

`environment` points every such setting at it, so that no client falls back on a default address. `store_rule` makes a
FaultProxy accept exactly the session tokens that are in `valid`.
"""

import http.server
import json
import threading
import time
from urllib.parse import parse_qsl

from support.s3 import KEY_ID, SECRET

ROLES = "/latest/meta-data/iam/security-credentials/"
METADATA_TOKEN = "metadata-session"


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers.get("content-length", 0))).decode()))
        status, text = self.server.answer(self.command, self.path, self.headers, form)
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = answer

    def log_message(self, *_: object) -> None:
        pass


class Issuer(http.server.HTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.endpoint = f"http://127.0.0.1:{self.server_address[1]}"
        self.environment = {
            "AWS_ENDPOINT_URL_STS": self.endpoint,
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.endpoint,
            "AWS_EC2_METADATA_DISABLED": "false",
            "AWS_ACCESS_KEY_ID": "",
            "AWS_SECRET_ACCESS_KEY": "",
        }
        self.requests = []  # method, path, and the proof of identity
        self.valid = set()
        self.issued, self.lifetime, self.refusal, self.has_tokens = 0, 3600, None, True
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def issue(self, token_name: str) -> dict[str, str]:
        self.issued += 1
        token = f"sluicetesttoken/{self.issued}+=" if self.has_tokens else ""
        self.valid.add(token)
        expiration = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.lifetime))
        return {"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, token_name: token, "Expiration": expiration}

    def answer(self, method, path, headers, form) -> tuple[int, str]:
        proof = form or headers.get("authorization") or headers.get("x-aws-ec2-metadata-token")
        self.requests.append((method, path, proof))
        if self.refusal:  # like Amazon's, the message echoes the request
            error = f"<Code>{self.refusal[1]}</Code><Message>{proof}</Message>"
            return self.refusal[0], f"<ErrorResponse><Error>{error}</Error></ErrorResponse>"
        if form.get("Action") == "AssumeRoleWithWebIdentity":
            keys = "".join(f"<{name}>{value}</{name}>" for name, value in self.issue("SessionToken").items())
            return 200, (
                '<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">'
                f"<AssumeRoleWithWebIdentityResult><Credentials>{keys}</Credentials></AssumeRoleWithWebIdentityResult>"
                "</AssumeRoleWithWebIdentityResponse>"
            )
        if (method, path) == ("PUT", "/latest/api/token") and "x-aws-ec2-metadata-token-ttl-seconds" in headers:
            return 200, METADATA_TOKEN
        if path == ROLES and proof == METADATA_TOKEN:
            return 200, "the-role"
        if path == "/container" or (path == ROLES + "the-role" and proof == METADATA_TOKEN):
            return 200, json.dumps({"Code": "Success", **self.issue("Token")})
        return 401, ""

    def store_rule(self, request) -> object:
        return "ignore-token" if request.headers.get("x-amz-security-token") in self.valid else (400, "ExpiredToken")

    def close(self) -> None:
        self.shutdown()
        self.server_close()
