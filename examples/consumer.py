"""Takes the items of a subscription and prints a line for each. Needs Python 3.9 and no packages.

    python3 examples/consumer.py reports
"""
import http.client
import json
import os
import sys
import time
import urllib.error
import urllib.request

URL = f"{os.environ.get('ITEMS_URL', 'http://127.0.0.1:8080')}/v1/subscriptions/{sys.argv[1]}"
HEADERS = {"content-type": "application/json"}
if "ITEMS_API_KEY" in os.environ:
    HEADERS["authorization"] = f"Bearer {os.environ['ITEMS_API_KEY']}"


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """urllib would follow with a GET, and send the API key to the other server."""

    def redirect_request(self, *args):
        return None


def post(path, body):
    """Repeats the request until the service answers it. That is always safe."""
    request = urllib.request.Request(f"{URL}/{path}", json.dumps(body).encode(), HEADERS)
    while True:
        try:
            with urllib.request.build_opener(NoRedirects).open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code < 500 and error.code != 429:
                sys.exit(f"{error.code} {error.read().decode()}")
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(1)


def handle(item):
    """Your work. An item can come twice, so store its id with your own data, and skip it the second time."""
    print(item["id"], item["source"], item["content"]["type"], flush=True)


done = []
while True:
    # Confirms the last items and takes the next ones. Without waitSeconds, a pull returns at once.
    deliveries = post("pull", {"done": done, "max": 10, "waitSeconds": 15})["deliveries"]
    done = []
    for delivery in deliveries:
        try:
            handle(delivery["item"])
            done.append(delivery["receipt"])
        except Exception as error:
            post("settle", {"retry": [{"receipt": delivery["receipt"], "error": repr(error)[:500]}]})
