"""Lance on the S3 server of AWS_ENDPOINT_URL: a dataset for each file. It checks no key or endpoint, and has no index.

lance_s3_peer.py load URL NODES.csv EDGES.csv | scan URL | column URL NAME | get URL KEY
"""

import os
import sys
import time

import lance
import pyarrow.csv
from python_peer import show

OPTIONS = {
    "aws_endpoint": os.environ["AWS_ENDPOINT_URL"],
    "aws_region": os.environ["AWS_REGION"],
    "aws_access_key_id": os.environ["AWS_ACCESS_KEY_ID"],
    "aws_secret_access_key": os.environ["AWS_SECRET_ACCESS_KEY"],
    "allow_http": "true",
}


def load(url, nodes, edges):
    for name, path in (("nodes", nodes), ("edges", edges)):
        lance.write_dataset(pyarrow.csv.read_csv(path), f"{url}/{name}", storage_options=OPTIONS)


def scan(url):
    assert sum(map(len, lance.dataset(url + "/edges", storage_options=OPTIONS).to_batches())) > 0


def column(url, name):
    assert sum(map(len, lance.dataset(url + "/edges", storage_options=OPTIONS).to_batches(columns=[name]))) > 0


def get(url, key):
    assert len(lance.dataset(url + "/nodes", storage_options=OPTIONS).to_table(filter=f"id = {int(key)}")) == 1


if __name__ == "__main__":
    started = time.perf_counter()
    {"load": load, "scan": scan, "column": column, "get": get}[sys.argv[1]](*sys.argv[2:])
    show("wall", "s", time.perf_counter() - started)
