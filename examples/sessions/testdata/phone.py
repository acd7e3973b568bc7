"""A phone's client with Authlib. Its argument is the URL of the route that refreshes.

The first line of the input is the answer to the login. Each further line asks for one refresh. The output then gets a
line of JSON with the tokens that Authlib holds, or with the error that it has raised.
"""

import json
import sys

from authlib.integrations.requests_client import OAuth2Session, OAuthError  # type: ignore[import]


def main(url: str) -> None:
    session = OAuth2Session(client_id="phone", token=json.loads(sys.stdin.readline()))
    for _ in sys.stdin:
        try:
            session.refresh_token(url)
            print(json.dumps(session.token), flush=True)
        except OAuthError as error:
            print(json.dumps({"error": error.error}), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
