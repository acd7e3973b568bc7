"""Holds the revocations of a Rescind cluster in this process's memory.

    feed = Feed(["http://10.0.0.1:8080", "http://10.0.0.2:8080"], "follower.key",
                issuers=[Issuer("https://login.example", session_claim="session_id")])
    feed.start()
    ...
    try:
        if feed.refuses_token(token):   # a JWT whose signature has been verified
            return 401
    except NotReady:
        return 503
    staleness = feed.staleness()
    if staleness is None or staleness > 10:   # A reader that is cut off misses new logouts.
        return 503

The key is what `rescind keys follower` prints. docs/server/backends.md#read-the-feed describes what is
read here. It needs Python 3.9 and the package cryptography (Debian: python3-cryptography).
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import http.client
import json
import math
import random
import re
import threading
import time
import urllib.parse
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, NamedTuple

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

SCOPES = {"jti": 1, "sid": 2, "sub": 3, "client_id": 4, "kid": 5, "iss": 6}
RECORD = 32  # bytes
LEGACY_ISSUER = 0x6C656733  # the issuer bits of every record of release 0.1

NARROWED = 253_402_214_400_000  # in scope jti, this issued_before means that further names decide
DECISION = 1 << 60  # in scope sub, an issued_before from here on holds a suspension or a reinstatement
DAY = 86_400_000  # milliseconds
MAX_SKEW = 30_000  # milliseconds by which an issuer's clock may be ahead
TIERS = ((1, 32_768), (1, 32_768), (1000, 1_209_602), (60_000, 527_042), (900_000, 175_682))  # unit, number of codes
USER_CLAIMS = ("user_id", "userId", "userID", "UserId", "UserID", "userid", "uid", "UID", "id", "ID", "Id", "user.id",
               "data.id", "account_id", "username", "userName", "Username", "UserName", "user_name", "user")

STALE = 2.0  # seconds: a node that may be further behind makes the reader look for a fresher one
FRESHER_BY = 1.0  # seconds that a move must gain, because a move can cost a transfer of all records
PROBE_EVERY = 1.0  # seconds between two searches for a fresher node
PROBE_TIMEOUT = 1.0  # seconds
BUSY_WAIT = 30.0  # seconds after the start for which a busy node is preferred to a stale one


class Digests:
    """The keyed function under which revocations are known: see docs/reference/digests.json."""

    def __init__(self, key: bytes, legacy: bool = False) -> None:
        """legacy selects the digests of release 0.1, whose key comes in Rescind-Legacy-Key."""
        self._legacy = legacy
        label = b"rescind filter: AES key, start, offset, tails"
        secret = expand(key[:16], label, 20 * 16)
        parts = [secret[i:i + 16] for i in range(0, len(secret), 16)]
        self._aes = Cipher(algorithms.AES(parts[0]), modes.ECB()).encryptor()
        self._start, self._offset, *self._tails = (int.from_bytes(p, "little") for p in parts[1:])

    def _encrypt(self, block: int) -> int:
        return int.from_bytes(self._aes.update(block.to_bytes(16, "little")), "little")

    def _hash(self, start: int, text: bytes) -> int:
        total, offset = start, self._offset
        blocks = max(0, (len(text) - 1) // 16)
        for i in range(blocks):  # all but the last
            total ^= self._encrypt(int.from_bytes(text[16 * i:16 * i + 16], "little") ^ offset)
            offset = (offset << 1 & (1 << 128) - 1) ^ (0x87 if offset >> 127 else 0)
        return self._encrypt(total ^ last_block(text) ^ self._tails[len(text) - 16 * blocks])

    def of(self, scope: str, issuer: str, value: str) -> bytes:
        """The 16 bytes that stand for a claim's value among the tokens of an issuer."""
        start = self._hash(self._start, issuer.encode())
        digest = self._hash(start, value.encode())
        first, second = digest & (1 << 64) - 1, digest >> 64
        shared = (1 << 35) - 8  # 32 bits that all digests of an issuer have in common
        of_issuer = LEGACY_ISSUER << 3 if self._legacy else self._hash(start, issuer.encode()) >> 64 & shared
        second = second & ~(shared | 7) | of_issuer | SCOPES[scope]
        return max(first, 1).to_bytes(8, "big") + second.to_bytes(8, "big")


def last_block(text: bytes) -> int:
    """The last 16 bytes of a string; a shorter one is spread over the block."""
    n = len(text)
    if n >= 16:
        block = text[-16:]
    elif n >= 8:
        block = text[:8] + text[-8:]
    elif n >= 4:
        block = text[:4] + text[-4:]
    elif n >= 1:
        block = bytes([text[0], text[n // 2], text[-1]])
    else:
        block = b""
    return int.from_bytes(block, "little")


def expand(key: bytes, info: bytes, length: int) -> bytes:
    """HKDF-Expand with SHA-256, RFC 5869."""
    out = block = b""
    for i in range(1, -(-length // 32) + 1):
        block = hmac.digest(key, block + info + bytes([i]), hashlib.sha256)
        out += block
    return out[:length]


def reader_token(seed: bytes) -> str:
    """What the nodes want as a bearer token."""
    secret = expand(hmac.digest(bytes(32), seed, hashlib.sha256), b"rescind key 1 feed reader", 32)
    return base64.urlsafe_b64encode(secret).rstrip(b"=").decode()


def now() -> float:
    """A clock that does not step, and goes on while the machine sleeps."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


@dataclass(frozen=True)
class Issuer:
    """The settings of an issuer that decide under which names its tokens are looked up.

    They must equal the issuer's entry in the nodes' tokens.issuers. With other settings the reader
    accepts tokens that the nodes refuse.
    """

    issuer: str
    session_claim: str = ""
    subject_claim: str = ""
    client_claim: str = ""
    auth_time: bool | None = None  # None if the entry leaves it out; True for the nodes' own issuer.url
    issued_at_precision: float = 0  # seconds
    published_lists: tuple[str, ...] = ()  # the URIs of the status lists that the cluster publishes
    allow_no_iss: bool = False
    issuer_aliases: tuple[str, ...] = ()
    lenient_claims: bool = False
    subject_prefix_claim: str = ""
    issued_at_claim: str = ""
    issued_at_offset: float = 0  # seconds
    access_lifetime: float = 0  # seconds
    refresh_window: float = 0  # seconds

    def also_takes(self, iss: str) -> bool:
        """Reports whether iss, which is "" for a token without one, counts as this issuer."""
        if not iss:
            return self.allow_no_iss
        return any(iss.startswith(a[:-1]) if a.endswith("/*") else iss == a for a in self.issuer_aliases)


class Name(NamedTuple):
    """One look-up. A record of this name covers the token if its issued_before is `at` or later."""

    scope: str
    issuer: str
    value: str
    at: int  # milliseconds since 1970


class Number(str):
    """A JSON number as it was written. A float would turn some times into the millisecond before."""


class Malformed(ValueError):
    """A claim has a form for which the nodes refuse the token."""


def parse(text: str | bytes) -> dict[str, Any]:
    value = json.loads(text, parse_int=Number, parse_float=Number)
    if not isinstance(value, dict):
        raise ValueError("the header and the claims of a token must be JSON objects")
    return value


def identifier(value: object) -> str:
    if type(value) is not str or not 0 < len(value.encode()) <= 1024 or "\0" in value:
        raise Malformed
    return value


def text_claim(claims: Mapping[str, Any], name: str, lenient: bool = False) -> str:
    """Returns a standard claim, or "" if the token lacks it."""
    value = claims.get(name)
    if name not in claims or lenient and value in (None, ""):
        return ""
    if lenient and isinstance(value, Number) and re.fullmatch(r"-?\d+", value):
        value = str(value)
    return identifier(value)


def time_claim(claims: Mapping[str, Any], path: str, lenient: bool = False) -> int:
    """Returns a time in milliseconds, rounded down, or 0 if the token lacks the claim."""
    found = find(claims, path) if path else []
    if not found or lenient and found[0] is None:
        return 0
    value = found[0]
    if lenient and isinstance(value, Number) and "e" in value.lower():
        value = Number(float(value))
    if not isinstance(value, str if lenient else Number) or not re.fullmatch(r"[0-9]{1,12}(\.[0-9]+)?", str(value)):
        raise Malformed
    seconds, _, fraction = str(value).partition(".")
    return int(seconds + (fraction + "000")[:3])


def millis_claim(claims: Mapping[str, Any], name: str) -> int:
    """Returns a claim that is a positive integer of milliseconds, or 0 if the token lacks the claim."""
    if name not in claims:
        return 0
    value = claims[name]
    if not isinstance(value, Number) or not re.fullmatch(r"[0-9]{1,19}", value) or not 0 < int(value) < 1 << 63:
        raise Malformed
    return int(value)


def find(claims: object, path: str) -> list[object]:
    """Returns a list with the value at path, or an empty list. A claim's own name may contain dots."""
    if not isinstance(claims, dict):
        return []
    if path in claims:
        return [claims[path]]
    for i, character in enumerate(path):
        if character == "." and (found := find(claims.get(path[:i]), path[i + 1:])):
            return found
    return []


def configured_claim(claims: Mapping[str, Any], path: str, lenient: bool = False) -> str:
    """Returns the claim that a setting such as session-claim names, or "" if the token lacks it."""
    found = [value for one in path.split(" or ") if one for value in find(claims, one) if value is not None]
    if not found:
        return ""
    value = found[0]
    if isinstance(value, Number) and re.fullmatch(r"-?\d{1,19}", value) and -1 << 63 <= int(value) < 1 << 63:
        return str(value)
    return text_claim({path: value}, path, lenient)


def derived(name: bytes) -> str:
    """An identifier that no jti can be."""
    return "\0sha256:" + base64.urlsafe_b64encode(hashlib.sha256(name).digest()).rstrip(b"=").decode()


class Token:
    """The names under which a token can be revoked: see "Checks" in the page. Raises Malformed."""

    def __init__(self, issuer: Issuer, header: Mapping[str, Any], claims: Mapping[str, Any],
                 derived_id: str, kid: str, text: str) -> None:
        self._issuer = issuer
        self._header = header
        self._claims = claims
        lenient = issuer.lenient_claims
        composite = issuer.subject_claim and isinstance(claims.get("sub"), (dict, list))
        self._standard = {
            "jti": text_claim(claims, "jti", lenient) or derived_id,
            "sid": text_claim(claims, "sid", lenient),
            "sub": "" if composite else text_claim(claims, "sub", lenient),
            "client_id": text_claim(claims, "client_id", lenient) or text_claim(claims, "azp", lenient),
            "kid": kid or text_claim(header, "kid"),
        }
        exact = (alias for alias in issuer.issuer_aliases if not alias.endswith("/*"))
        self._issuer_names = {issuer.issuer, text_claim(claims, "iss", lenient), *exact} - {""}
        session = configured_claim(claims, issuer.session_claim, lenient)
        client = configured_claim(claims, issuer.client_claim, lenient)
        subject = configured_claim(claims, issuer.subject_claim, lenient)
        prefix = configured_claim(claims, issuer.subject_prefix_claim, lenient).replace("%", "%25").replace(":", "%3A")
        self._session = session or self._standard["sid"]
        self._successor = "" if self._session else hashlib.sha256(text.encode()).hexdigest()
        self._client = client or self._standard["client_id"]
        self._subjects = {subject, self._standard["sub"]} - {""}
        self._user, self._sub = (f"{prefix}:{name}" if name and issuer.subject_prefix_claim and (prefix or ":" in name)
                                 else name for name in (subject or self._standard["sub"], self._standard["sub"]))
        if issuer.subject_prefix_claim:
            self._subjects |= {f"{prefix}:{name}" for name in self._subjects if prefix or ":" in name}
        self._stand_ins: set[tuple[str, str]] = set()  # standard claims in place of configured ones that are absent
        if issuer.session_claim and not session:
            self._stand_ins.add(("sid", self._session))
        if issuer.client_claim and not client:
            self._stand_ins.add(("client_id", self._client))
        if not subject and (issuer.subject_claim or issuer.subject_prefix_claim and not prefix):
            self._stand_ins.update(("sub", name) for name in self._subjects)
        self._login = time_claim(claims, "auth_time", lenient)
        self._session_issued = time_claim(claims, "urn:rescind:session_iat", lenient)
        self._logged_in = millis_claim(claims, "urn:rescind:login")
        self._exp = time_claim(claims, "exp", lenient)
        stated = (time_claim(claims, "iat", lenient), time_claim(claims, issuer.issued_at_claim, lenient))
        self._iat = min(filter(None, stated), default=0)
        self._issued = self._time_of_issue(self._corrected_iat())

    def _corrected_iat(self) -> int:
        if self._iat and self._logged_in:  # Package sessions does not backdate its tokens.
            return self._iat
        if self._iat:
            return self._iat + round(self._issuer.issued_at_offset * 1000)
        if self._exp and self._issuer.access_lifetime:
            return max(self._exp - round(self._issuer.access_lifetime * 1000), 0)
        return 0

    def outlives_revocations(self, max_lifetime: int) -> bool:
        """Reports whether the token may be used after a revocation has expired, or is dated too late to be covered.

        A token without iat counts as issued now, and a token without exp as ending now.
        """
        wall = int(time.time() * 1000)
        end = (self._exp or wall) + round(self._issuer.refresh_window * 1000)
        corrected = self._corrected_iat()
        return end > (self._iat or wall) + max_lifetime or corrected > max(self._iat, wall + MAX_SKEW)

    def predates(self, start: int, max_lifetime: int) -> bool:
        """Reports whether the token may be older than a list with this start time."""
        return start > 1 and (self._corrected_iat() or self._exp - max_lifetime) < start

    def was_too_long(self, raised_at: int, former_lifetime: int) -> bool:
        """Reports whether the token was issued before the lifetime was raised, and exceeds the former one."""
        return 0 < self._iat < raised_at and (self._exp or time.time() * 1000) > self._iat + former_lifetime

    def _time_of_issue(self, issued: int) -> int:
        if self._iat and self._logged_in:
            return min(self._logged_in, self._iat + 999)
        if self._issuer.auth_time is False or not self._login:
            return self._latest(issued)
        login = self._latest(max(self._login, self._session_issued))
        if self._issuer.issued_at_precision == 0.001 and not self._issuer.auth_time and login % 1000 == 0:
            login += 999  # Such an issuer has promised milliseconds only for iat.
        return min(self._latest(issued), login)

    def _latest(self, at: int) -> int:
        """Returns the latest time for which a claim may stand, given the issuer's precision."""
        unit = round(self._issuer.issued_at_precision * 1000)
        return at + unit - 1 if unit > 1 and at and at % unit == 0 else at

    def names(self) -> list[Name]:
        """Returns the token's names. A record under any one of them can revoke the token."""
        values = {*self._standard.items(), ("sid", self._session or self._successor), ("client_id", self._client)}
        values.update(("sub", name) for name in self._subjects)
        subjects = [name.encode() for name in self._subjects] or [b""]
        if self._claims.get("urn:rescind:client_session") is True:
            values.update(("jti", derived(len(subject).to_bytes(8, "big") + subject + client.encode()))
                          for subject in subjects for client in (self._client, self._standard["client_id"]))
        names = []
        for iss in self._issuer_names:
            stand_in = "urn:rescind:stand-in:" + derived(iss.encode()).removeprefix("\0sha256:")
            names += [Name(scope, iss, value, self._issued) for scope, value in (*values, ("iss", iss)) if value]
            names += [Name(scope, stand_in, value, self._issued) for scope, value in self._stand_ins if value]
            if self._issuer.auth_time and self._session_issued:
                names += [Name("jti", iss, derived(b"logins\0" + subject), self._login) for subject in subjects]
        return names + self._status_entry()

    def narrow_names(self, jti: Name, payload: bytes) -> list[Name]:
        """Returns the names that replace the token's jti if its record is narrowed."""
        user, likely = self._user, self._likely_user()
        if user and likely:
            users = [f"{user}\0and\0{likely}", user, likely]
        else:
            users = [one + suffix for one in (user, likely) if one for suffix in ("", "\0of a pair")]
        if self._sub not in ("", user):
            users.append(self._sub + "\0false")
        elif ("sub", user) in self._stand_ins:
            users.append(user + "\0true")
        # Callers should refuse refresh tokens. One that gets here also has the names that nodes give to its kind.
        refresh = re.search(rb"refresh|offline", payload, re.IGNORECASE) is not None
        if len(jti.value.encode()) == 1 or jti.value == user:
            kinds = ("false", "true") if refresh else ("false",)
            issued = self._issued if self._issuer.auth_time else self._latest(self._corrected_iat())
            users = [f"{one}\0{issued}\0{kind}" for one in users for kind in kinds]
        elif refresh and not users:
            return [jti]
        texts = [f"dated\0{jti.value}", *(f"siblings\0{jti.value}\0{one}" for one in users)]
        return [jti._replace(value=derived(text)) for text in (b"content\0" + payload, *map(str.encode, texts))]

    def _likely_user(self) -> str:
        """Returns what tells apart the users of one jti besides the subject. The result may be empty."""
        if self._user and self._issuer.subject_claim:
            return ""
        for path in USER_CLAIMS + (() if self._user else ("email", "Email")):
            try:
                value = configured_claim(self._claims, path, self._issuer.lenient_claims)
            except Malformed:
                continue
            if value not in ("", "0"):
                return "" if value == self._user else value
        return ""

    def _status_entry(self) -> list[Name]:
        status = self._claims.get("status")
        entry = status.get("status_list") if isinstance(status, dict) else None
        if not isinstance(entry, dict) or entry.get("uri") not in self._issuer.published_lists:
            return []
        index = entry.get("idx")
        return [Name("jti", entry["uri"], index, self._issued)] if isinstance(index, Number) else []

    def exceptions(self) -> list[Name]:
        """Returns the names that are revoked when all of the subject's sessions but one end, if that rule applies."""
        typ = str(self._header.get("typ", "")).lower().removeprefix("application/")
        if not self._issuer.auth_time or not self._login or typ not in ("at+jwt", "rt+jwt"):
            return []
        return [Name("jti", iss, derived(b"except\0" + subject.encode()), self._login)
                for iss in self._issuer_names for subject in self._subjects or [""]]

    def halves(self, exception: Name) -> list[Name]:
        """Returns the session's 32 further names. At least one is revoked with exception, unless the session stays."""
        bits = int.from_bytes(hashlib.sha256(self._session.encode()).digest(), "little")
        return [exception._replace(value=f"{exception.value}.{2 * i + (bits >> i & 1)}") for i in range(32)]


def decision_end(value: int) -> int:
    """Returns the time of issue up to which a suspension or a reinstatement refuses tokens."""
    stamp, code = divmod(value, 1 << 21)
    for unit, codes in TIERS:
        if code < codes:
            return (stamp // unit + code) * unit
        code -= codes
    return stamp + 1830 * DAY


class NotReady(Exception):
    """It is not known yet what has been revoked."""


class Probe(NamedTuple):
    """How far a node may be behind, and the connection on which the node reported that."""

    bound: float
    node: int
    connection: http.client.HTTPConnection
    busy: bool = False  # the node answered 503, so its bound is unknown


class Feed:
    """Reads from one node at a time, and can be used by many threads."""

    def __init__(self, nodes: Iterable[str], key_file: str, wait: float = 0.25,
                 sessions: Iterable[str] = (), issuers: Iterable[Issuer] = ()) -> None:
        """An issuer that is not among issuers has the default settings.

        sessions lists the issuers that are a Rescind cluster, by their issuer.url. An entry is short
        for Issuer(url, auth_time=True).
        """
        self._issuers = {url: Issuer(url, auth_time=True) for url in sessions} | {i.issuer: i for i in issuers}
        with open(key_file, encoding="ascii") as f:
            key = base64.b64decode(f.read().strip().partition(":")[2], validate=True)
        if len(key) != 96:
            raise ValueError(f"{key_file} does not hold what 'rescind keys follower' prints")
        self.digests = Digests(key[:32])
        self._legacy: Digests | None = None  # while the nodes hold revocations of release 0.1
        self._legacy_until = 0  # the latest expiry of those, in milliseconds
        self._token = reader_token(key[32:64])
        self._nodes, self._wait = list(nodes), wait
        self._records: dict[bytes, tuple[int, int]] = {}  # digest: (issued before, expires), in milliseconds
        self._after = ""
        self._as_of: float | None = None
        self._probed = -math.inf  # when the last search for a fresher node ended
        self._busy = False  # whether a node was busy in that search
        self._forgotten = 0
        self._lifetime: int | None = None  # the members' maximum token lifetime, in milliseconds
        self._stop = threading.Event()
        self.ready = threading.Event()  # set once everything has been read
        self.trouble = ""  # why there is no answer, for people

    def start(self) -> None:
        threading.Thread(target=self._run, name="rescind feed", daemon=True).start()

    def stop(self) -> None:
        self._stop.set()

    def staleness(self) -> float | None:
        """For how many seconds, at most, revocations may be missing. None: not known."""
        return None if self._as_of is None else (now() - self._as_of) * 1.001

    def refuses_token(self, token: str, kid: str = "") -> bool:
        """Reports whether a token was revoked, or has an identifier, a time or a lifetime that the nodes refuse.

        The caller must have verified the token's signature and times, and that it is an access token.
        kid names the key that verified the signature, and matters if the token's header names no key.
        An encrypted token without a session does not end with its successor, which is named after the outer text.
        Raises NotReady until everything has been read.
        """
        parts = token.split(".")
        if len(parts) != 3:
            raise ValueError("a signed token has three parts; of an encrypted token, pass the token inside")
        header_json, payload = (base64.urlsafe_b64decode(part + "==") for part in parts[:2])
        header, claims = parse(header_json), parse(payload)
        derived_id = derived(".".join(parts[:2]).encode())

        ready = self.ready.is_set()  # before the look-ups, which could otherwise miss the first records
        try:
            parsed = Token(self._issuer_of(claims), header, claims, derived_id, kid, token)
            if self._lifetime is not None and parsed.outlives_revocations(self._lifetime):
                return True
        except Malformed:
            return True
        if ready and parsed.predates(self._list_start(), self._lifetime or 0):
            return True
        if any(parsed.was_too_long(at, former) for at, former in self._raises()):
            return True
        for name in filter(self._covered, parsed.names()):
            if not self._narrowed(name) or any(map(self._covered, parsed.narrow_names(name, payload))):
                return True
        for name in filter(self._covered, parsed.exceptions()):
            if any(map(self._covered, parsed.halves(name))):
                return True
        if not ready:
            raise NotReady(self.trouble or "the revocations are being read")
        return False

    def _issuer_of(self, claims: Mapping[str, Any]) -> Issuer:
        iss = text_claim(claims, "iss", lenient=True)  # Token applies the issuer's own rule
        if iss in self._issuers:
            return self._issuers[iss]
        for issuer in self._issuers.values():
            if issuer.also_takes(iss):
                return issuer
        return Issuer(identifier(iss))

    def _list_start(self) -> int:
        """Returns the time since which the list knows every revocation."""
        start, creation = (self._records.get(self.digests.of("jti", "urn:rescind:retired-key", name))
                           for name in ("list start", "list creation"))
        return max(start[0] if start else 0, (1 << 43) - creation[0] if creation else 0)

    def _raises(self) -> list[tuple[int, int]]:
        """Returns the times at which the list's lifetime was raised, each with the former lifetime."""
        held: list[tuple[int, int]] = []
        while record := self._records.get(
                self.digests.of("jti", "urn:rescind:retired-key", f"lifetime raise {len(held)}")):
            held.append(record)
        return [(at, expires - (1 << 42)) for at, expires in held if expires > 1 << 42]

    def _covered(self, name: Name) -> bool:
        for digests in filter(None, (self.digests, self._legacy)):
            record = self._records.get(digests.of(name.scope, name.issuer, name.value))
            if record is not None and name.at <= record[0]:
                return True
        return name.scope == "sub" and self._covered_by_decision(name)

    def _narrowed(self, name: Name) -> bool:
        at, after = name._replace(at=NARROWED), name._replace(at=NARROWED + 1)
        return name.scope == "jti" and self._covered(at) and not self._covered(after)

    def _covered_by_decision(self, name: Name) -> bool:
        """Reports whether the subject is suspended, or was when the token was issued."""
        subject = int.from_bytes(self.digests.of(name.scope, name.issuer, name.value), "big")
        main, lift = (self._records.get((subject ^ bit).to_bytes(16, "big"), (0, 0))[0] for bit in (8, 16))
        if main < DECISION:
            return False
        end = decision_end(main)
        suspension = main % (1 << 21) >= 65_536
        if suspension and lift >> 21 > main >> 21:
            end = min(end, decision_end(lift))
        return name.at <= end

    def _run(self) -> None:
        pause = most = 0.0
        node, started = 0, now()
        connection = None
        while not self._stop.wait(pause):
            try:
                if connection is None:
                    connection = connect(self._nodes[node % len(self._nodes)])
                bound = self._ask(connection)
                if bound > STALE and now() - self._probed < PROBE_EVERY:
                    pass  # the next search decides whether a fresher node exists
                elif bound > STALE and (fresher := self._find_fresher(bound)):
                    connection.close()
                    node, connection = fresher.node, fresher.connection
                elif bound > STALE and self._busy and now() - started < BUSY_WAIT:
                    pass  # the busy node may be fresher
                elif bound < math.inf:
                    self.ready.set()
                pause, most, self.trouble = 0, 0, ""
            except (OSError, http.client.HTTPException, ValueError) as e:
                self.trouble = str(e) or type(e).__name__
                if connection is not None:
                    connection.close()
                connection, node = None, node + 1
                most = min(10, max(0.1, 2 * most))
                pause = random.uniform(0, most)

    def _request(self, connection: http.client.HTTPConnection, method: str, wait: float,
                 timeout: float) -> http.client.HTTPResponse:
        connection.timeout = timeout
        if connection.sock is not None:
            connection.sock.settimeout(timeout)
        query = urllib.parse.urlencode({"after": self._after, "wait": f"{wait}s"})
        headers = {"Authorization": "Bearer " + self._token, "Rescind-Accept-Legacy": "1",
                   "Rescind-Accept-Suspensions": "1"}
        connection.request(method, "/v1/feed?" + query, headers=headers)
        return connection.getresponse()

    def _ask(self, connection: http.client.HTTPConnection) -> float:
        """Merges one answer, and returns how many seconds the node may be behind."""
        sent = now()
        answer = self._request(connection, "GET", self._wait, self._wait + 4)
        body = answer.read()
        if answer.status != 200:
            if answer.status == 400:
                self._after = ""  # no node knows the cursor: start over
            raise ValueError(f"the node answers {answer.status}: {body[:300].decode(errors='replace')}")
        if self._legacy is None and "Rescind-Legacy-Key" in answer.headers:  # before the records that need it
            self._legacy = Digests(base64.b64decode(answer.headers["Rescind-Legacy-Key"], validate=True), legacy=True)
        self._merge(body)
        self._after = answer.headers["Rescind-After"]
        if "Rescind-Max-Lifetime" in answer.headers:
            self._lifetime = round(float(answer.headers["Rescind-Max-Lifetime"]) * 1000)
        if "Rescind-Forget" in answer.headers:
            self._forget(int(answer.headers["Rescind-Forget"]))
        bound = bound_of(answer)
        if bound < math.inf:
            as_of = sent - bound * 1.001
            self._as_of = max(self._as_of or as_of, as_of)
        return bound

    def _find_fresher(self, bound: float) -> Probe | None:
        """Returns the freshest node, if it is clearly fresher than bound.

        The current address is asked too, because a load balancer may give a new connection to another node.
        """
        with ThreadPoolExecutor(len(self._nodes)) as pool:
            probes = list(pool.map(self._probe, range(len(self._nodes))))
        self._probed, self._busy = now(), any(probe.busy for probe in probes)
        best = min(probes, key=lambda probe: probe.bound)
        fresher = best if best.bound + FRESHER_BY < bound else None
        for probe in probes:
            if probe is not fresher:
                probe.connection.close()
        return fresher

    def _probe(self, node: int) -> Probe:
        connection = connect(self._nodes[node])
        try:
            answer = self._request(connection, "HEAD", 0, PROBE_TIMEOUT)
            answer.read()
            return Probe(bound_of(answer), node, connection, answer.status == 503)
        except (OSError, http.client.HTTPException, ValueError):
            return Probe(math.inf, node, connection)

    def _merge(self, body: bytes) -> None:
        end = len(body) - RECORD
        if end < 0 or end % RECORD or body[end:end + 16] != bytes(16) or number(body, end + 16) != end // RECORD:
            raise ValueError("the answer was cut off")
        for i in range(0, end, RECORD):
            digest, times = body[i:i + 16], (number(body, i + 16), number(body, i + 24))
            held = self._records.get(digest, (0, 0))
            self._records[digest] = (max(held[0], times[0]), max(held[1], times[1]))
            if self._legacy and number(digest, 8) >> 3 & 0xFFFFFFFF == LEGACY_ISSUER:
                self._legacy_until = max(self._legacy_until, times[1])

    def _forget(self, before: int) -> None:
        if before - self._forgotten < 60_000:
            return  # to look at all once a minute is enough
        self._forgotten = before
        if self._legacy_until < before:
            self._legacy = None  # a node that still needs the key sends it again
        for digest in [d for d, times in list(self._records.items()) if times[1] < before]:
            del self._records[digest]


def bound_of(answer: http.client.HTTPResponse) -> float:
    """Returns how many seconds the node may be behind: infinity if the node states no bound."""
    return float(answer.headers.get("Rescind-Bound", math.inf))


def number(body: bytes, at: int) -> int:
    return int.from_bytes(body[at:at + 8], "big")


def connect(node: str) -> http.client.HTTPConnection:
    url = urllib.parse.urlsplit(node)
    if url.scheme == "https":
        return http.client.HTTPSConnection(url.netloc)
    return http.client.HTTPConnection(url.netloc)
