# Usage: smtpd.py CERT KEY -- aiosmtpd on three ports of loopback. It prints them, and then each mail.
import asyncio, email, email.policy, ssl, sys
from aiosmtpd.smtp import SMTP, AuthResult


greylist = {"grey@a.test"}


class Printer:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("gone@"):
            return "550 no such user"
        if address in greylist:
            greylist.remove(address)
            return "450 try again"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.strict)
        print("To", *envelope.rcpt_tos, mail["Subject"], "\n" + mail.get_content(), flush=True)
        return "250 OK"


def check(server, session, envelope, mechanism, given):
    return AuthResult(success=(given.login, given.password) == (b"dcos", b"hush hush"), handled=False)


async def main():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*sys.argv[1:])
    login = dict(authenticator=check, auth_required=True)

    async def listen(outer, **options):
        server = await asyncio.get_running_loop().create_server(
            lambda: SMTP(Printer(), hostname="mail.test", **options), "127.0.0.1", 0, ssl=outer)
        return server.sockets[0].getsockname()[1]

    print("plain", await listen(None),
          "starttls", await listen(None, tls_context=tls, require_starttls=True, **login),
          "implicit", await listen(tls, auth_require_tls=False, auth_exclude_mechanism=["PLAIN"], **login), flush=True)
    await asyncio.Event().wait()


asyncio.run(main())
