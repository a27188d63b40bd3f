"""Runs a command beside Google's storage testbench, which must be installed for this Python:

    python3 tests/gcs/serve.py cargo x ignored 'the storage testbench'

The testbench has the uploads and downloads of the XML API, with their preconditions. This program adds TLS, and what else
Trefoil needs of that API: listings, deletions, the error of a missing bucket, and two headers.
"""

import json
import logging
import os
import subprocess
import sys
import threading
from pathlib import Path
from xml.sax.saxutils import escape

import flask
from testbench.rest_server import db, root, server
from werkzeug.serving import make_server

BUCKET = "trefoil-test"
CERTIFICATES = Path(__file__).resolve().parent.parent / "fixtures/certificates"
# Small, so that most listings have several pages.
PAGE_ENTRIES = 7


def reject_other_buckets() -> tuple[str, int] | None:
    is_known = flask.request.path.split("/")[1] == BUCKET
    return None if is_known else ("<Error><Code>NoSuchBucket</Code></Error>", 404)


def listing() -> str:
    arguments = flask.request.args
    objects, prefixes = db.list_object(flask.request, BUCKET, None)
    entries = {prefix: f"<CommonPrefixes><Prefix>{escape(prefix)}</Prefix></CommonPrefixes>" for prefix in prefixes}
    for one in objects:
        modified = f"<LastModified>{one.update_time.ToJsonString()}</LastModified>"
        entries[one.name] = f"<Contents><Key>{escape(one.name)}</Key><Size>{one.size}</Size>{modified}</Contents>"
    after = arguments.get("continuation-token", arguments.get("start-after", ""))
    names = sorted(name for name in entries if name > after)
    page = names[: min(PAGE_ENTRIES, int(arguments.get("max-keys", PAGE_ENTRIES)))]
    body = "".join(sorted((entries[name] for name in page), key=lambda entry: entry.startswith("<CommonPrefixes>")))
    if page != names:
        body += f"<IsTruncated>true</IsTruncated><NextContinuationToken>{escape(page[-1])}</NextContinuationToken>"
    return f"<ListBucketResult>{body}</ListBucketResult>"


def delete(name: str) -> tuple[str, int]:
    db.delete_object(BUCKET, name)
    return "", 204


def add_headers(response: flask.Response) -> flask.Response:
    response.headers.setdefault("ETag", f'"{response.headers.get("x-goog-hash")}"')
    name = (flask.request.view_args or {}).get("object_name")
    if name and flask.request.method != "PUT" and response.status_code < 300:
        response.last_modified = db.get_object(BUCKET, name).metadata.update_time.seconds
    return response


def main() -> int:
    root.before_request(reject_other_buckets)
    root.after_request(add_headers)
    root.add_url_rule(f"/{BUCKET}", view_func=listing, subdomain="")
    root.add_url_rule(f"/{BUCKET}/<path:name>", view_func=delete, subdomain="", methods=["DELETE"])
    os.environ["GOOGLE_CLOUD_CPP_STORAGE_TEST_BUCKET_NAME"] = BUCKET
    db.insert_test_bucket()
    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    identity = (str(CERTIFICATES / "server.pem"), str(CERTIFICATES / "server.key"))
    listener = make_server("127.0.0.1", 0, server, threaded=True, ssl_context=identity)
    threading.Thread(target=listener.serve_forever, daemon=True).start()
    keys = {"private_key": "", "private_key_id": "", "client_email": ""}
    account = {"gcs_base_url": f"https://127.0.0.1:{listener.port}", "disable_oauth": True, **keys}
    variables = {"TREFOIL_TEST_GCS_ACCOUNT": json.dumps(account), "SSL_CERT_FILE": str(CERTIFICATES / "authority.pem")}
    return subprocess.run(sys.argv[1:], env=os.environ | variables, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
