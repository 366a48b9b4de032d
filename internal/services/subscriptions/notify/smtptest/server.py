"""Runs aiosmtpd on a free loopback port. Prints the port, and then each message as one line of JSON."""

import argparse
import asyncio
import email
import email.policy
import json
import ssl
from typing import Any

from aiosmtpd.smtp import SMTP, AuthResult


# The replies to RCPT and to the message's data, by the recipient's local part.
RCPT_REPLIES = {
    "unknown": "550 5.1.1 no such user on mail.internal",
    "plain": "550 no such user",
    "full": "452 4.2.2 mailbox full",
    "sender": "553 5.7.1 the sender address belongs to another user",
    "domain": "550 5.1.8 the domain of the sender does not exist",
    "helo": "504 5.5.2 the client's name is not fully qualified",
    "busy": "421 too many connections",
}
DATA_REPLIES = {
    "unverified": "554 the sender address is not verified",
    "quota": "554 5.2.0 the account has reached its daily limit",
}


class Handler:
    async def handle_RCPT(self, server: Any, session: Any, envelope: Any, address: str, options: list[str]) -> str:
        if reply := RCPT_REPLIES.get(address.partition("@")[0]):
            return reply
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server: Any, session: Any, envelope: Any) -> str:
        if reply := DATA_REPLIES.get(envelope.rcpt_tos[0].partition("@")[0]):
            return reply
        policy: Any = email.policy.default  # The stubs of this parameter differ between versions of mypy.
        message: Any = email.message_from_bytes(envelope.content, policy=policy)
        received = {
            "helo": session.host_name,
            "tls": server.transport.get_extra_info("ssl_object") is not None,
            "from": envelope.mail_from,
            "to": envelope.rcpt_tos,
            "headers": [[name, str(value)] for name, value in message.items()],
            "body": message.get_content(),
        }
        print(json.dumps(received), flush=True)
        return "250 OK"


async def main() -> None:
    parser = argparse.ArgumentParser()
    for name in ("tls", "cert", "key", "mechanism", "user", "password"):
        parser.add_argument("--" + name)
    args = parser.parse_args()
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(args.cert, args.key)

    def authenticate(server: Any, session: Any, envelope: Any, mechanism: str, login: Any) -> Any:
        is_valid = (login.login, login.password) == (args.user.encode(), args.password.encode())
        return AuthResult(success=is_valid, handled=False)

    def session() -> Any:
        return SMTP(
            Handler(),
            hostname="mail.example.com",
            tls_context=context if args.tls == "starttls" else None,
            require_starttls=args.tls == "starttls",
            auth_required=bool(args.mechanism),
            auth_require_tls=args.tls != "implicit",
            auth_exclude_mechanism={"PLAIN", "LOGIN"} - {args.mechanism},
            authenticator=authenticate,
        )

    implicit = context if args.tls == "implicit" else None
    server = await asyncio.get_running_loop().create_server(session, "127.0.0.1", 0, ssl=implicit)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


asyncio.run(main())
