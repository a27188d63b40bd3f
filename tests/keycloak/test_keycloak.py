"""Sign-in against a real Keycloak, with the configuration that the guide shows. Run it with `.ci/keycloak`."""

import json
import re
import tempfile
import unittest
from pathlib import Path

from browser import Browser, Response
from keycloak import Keycloak

from harness import Server

GUIDE = Path(__file__).parents[2] / "docs/guide/access/identity-providers.md"
SITE = "https://trefoil.example.org"
API = f"{SITE}/trefoil/api/v1"
LABELS = f"{SITE}/loki/api/v1/labels"
DROP_RULE = {"name": "all", "signal": "logs", "selector": "{}", "action": "drop"}
MCP_CALL = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "labels", "arguments": {"signal": "logs"}}}
AUDIENCES = ["trefoil-api", f"{SITE}/mcp"]

keycloak: Keycloak


def setUpModule() -> None:
    global keycloak
    keycloak = Keycloak(Path(unittest.enterModuleContext(tempfile.TemporaryDirectory())))
    unittest.addModuleCleanup(keycloak.stop)
    keycloak.wait_until_ready()


def configuration(client: str, oidc: dict[str, object]) -> str:
    """The example of the guide for `client`, in which `oidc` adds or replaces keys."""
    text = GUIDE.read_text().partition("## Keycloak")[2].partition("```yaml\n")[2].partition("```")[0]
    text = text.replace("resource_access.trefoil.", f"resource_access.{client}.")
    for key, value in (oidc | {"issuer": keycloak.issuer, "client_id": client}).items():
        text = re.sub(rf"(?m)^ +{key}:.*\n", "", text).replace("    oidc:\n", f"    oidc:\n      {key}: {json.dumps(value)}\n")
    return text


class SignInTest(unittest.TestCase):
    def start(self, client: str = "trefoil", **oidc: object) -> None:
        """Starts a server whose wall clock the test can advance."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clock, self.advanced_s, self.log = folder / "clock", 0, folder / "log"
        self.clock.write_text("+0")
        (folder / "trefoil.yaml").write_text(configuration(client, oidc))
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        prefix = ["env", f"LD_PRELOAD={library}", f"FAKETIME_TIMESTAMP_FILE={self.clock}", "FAKETIME_NO_CACHE=1"]
        prefix += ["FAKETIME_DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1"]
        server = Server(folder / "data", prefix=prefix, arguments=[f"-config.file={folder}/trefoil.yaml"], log=self.log)
        self.ports = keycloak.ports | {"trefoil.example.org": self.enterContext(server).port}

    def pass_a_minute(self) -> None:
        """After that time, the server asks Keycloak about a person before it answers their next request."""
        self.advanced_s += 60
        self.clock.with_suffix(".new").write_text(f"+{self.advanced_s}")
        self.clock.with_suffix(".new").replace(self.clock)

    def member(self, group: str) -> tuple[Browser, str]:
        """Returns the browser and the id of a new user."""
        name, user_id = keycloak.add_user(group)
        return Browser(self.ports, user=name), user_id

    def sign_in(self, browser: Browser) -> Response:
        return browser.open(f"{API}/oidc/start?return_to=/trefoil/api/v1/session")

    def role_after_sign_in(self, browser: Browser) -> str | None:
        session = self.sign_in(browser).json()
        self.assertEqual((session["name"], session["warnings"]), (browser.user, []))
        return next((row["role"] for row in session["tenants"]), None)

    def personal_token(self, browser: Browser) -> Browser:
        return Browser(self.ports, token=browser.send("POST", f"{API}/personal-tokens", {"name": "script"}).json()["token"])

    def statuses(self, *browsers: Browser) -> list[int]:
        return [browser.send("GET", LABELS).status for browser in browsers]

    def test_groups_count_by_their_full_path_and_client_roles_by_their_client(self) -> None:
        self.start()
        expected = {"/platform": "admin", "/billing/platform": None, "/shop/backend": "editor", "/shop/frontend": None}
        expected |= {"/support": "viewer", "/auditors": None}
        self.assertEqual({group: self.role_after_sign_in(self.member(group)[0]) for group in expected}, expected)

    def test_roles_of_a_client_with_dots_come_from_a_signed_userinfo(self) -> None:
        self.start("trefoil.example.org")
        expected = {"/auditors": "viewer", "/support": None}
        self.assertEqual({group: self.role_after_sign_in(self.member(group)[0]) for group in expected}, expected)

    def test_a_claim_of_another_shape_is_logged_once(self) -> None:
        self.start(groups_claims=["resource_access.trefoil"])
        for _ in range(2):
            self.assertIsNone(self.role_after_sign_in(self.member("/support")[0]))
        self.assertEqual(self.log.read_text().count("the claim resource_access.trefoil has an object with the keys"), 1)

    def test_one_password_serves_both_applications_and_a_sign_out_at_keycloak_ends_both(self) -> None:
        self.start()
        browser, _ = self.member("/shop")
        self.sign_in(browser)
        token, grafana = self.personal_token(browser), keycloak.sign_in(browser, "grafana")
        self.assertEqual(browser.password_prompts, 1)
        # The realm accepts each refresh token only once.
        for _ in range(2):
            self.pass_a_minute()
            self.assertEqual(self.statuses(browser, token), [200, 200])
        keycloak.sign_out(browser, grafana)
        self.pass_a_minute()
        self.assertEqual(self.statuses(browser, token), [401, 401])
        self.sign_in(browser)
        self.assertEqual((browser.password_prompts, self.statuses(browser, token)), (2, [200, 200]))

    def test_a_sign_out_at_trefoil_revokes_its_refresh_token_and_no_other(self) -> None:
        self.start()
        browser, user_id = self.member("/shop")
        grafana = keycloak.sign_in(browser, "grafana")
        self.sign_in(browser)
        self.assertEqual((browser.password_prompts, keycloak.clients_with_session(user_id)), (1, ["grafana", "trefoil"]))
        browser.send("DELETE", f"{API}/session")
        self.assertEqual((self.statuses(browser), keycloak.clients_with_session(user_id)), ([401], ["grafana"]))
        renewed = keycloak.tokens("grafana", grant_type="refresh_token", refresh_token=grafana["refresh_token"])
        self.assertEqual(renewed.status, 200, renewed)
        self.sign_in(browser)
        self.pass_a_minute()
        self.assertEqual((browser.password_prompts, self.statuses(browser)), (1, [200]))

    def test_the_changes_of_an_admin_hold_within_a_minute(self) -> None:
        self.start()
        shop = keycloak.admin("GET", "/group-by-path/shop").json()["id"]
        changes = [("POST", "/logout", None), ("PUT", "", {"enabled": False}), ("DELETE", f"/groups/{shop}", None)]
        callers = []
        for method, path, body in changes:
            browser, user_id = self.member("/shop")
            self.sign_in(browser)
            callers += [browser, self.personal_token(browser)]
            keycloak.admin(method, f"/users/{user_id}{path}", body)
        self.pass_a_minute()
        self.assertEqual(self.statuses(*callers), [401, 401, 401, 401, 403, 403])

    def test_a_sign_in_after_the_end_of_all_sessions_confirms_only_its_own_browser(self) -> None:
        self.start()
        owner, user_id = self.member("/shop")
        other, callers = Browser(self.ports, user=owner.user), []
        for browser in [owner, other]:
            self.sign_in(browser)
            callers += [browser, self.personal_token(browser)]
        keycloak.admin("POST", f"/users/{user_id}/logout", None)
        self.sign_in(owner)
        self.pass_a_minute()
        self.assertEqual(self.statuses(*callers), [200, 200, 401, 401])

    def test_an_offline_token_outlives_keycloaks_session_until_either_side_revokes_it(self) -> None:
        self.start(scopes=["openid", "profile", "email", "offline_access"])
        client_id = keycloak.client_path("trefoil").rpartition("/")[2]
        for revoker in ["trefoil", "keycloak"]:
            browser, user_id = self.member("/shop")
            self.sign_in(browser)
            token = self.personal_token(browser)
            keycloak.sign_out(browser, keycloak.sign_in(browser, "grafana"))
            # Keycloak has removed its own session, which is why this scope is no default.
            self.assertEqual(browser.password_prompts, 2)
            browser.send("DELETE", f"{API}/session")
            self.pass_a_minute()
            self.assertEqual(self.statuses(token), [200])
            if revoker == "trefoil":
                token.send("DELETE", f"{API}/session")
            else:
                keycloak.admin("DELETE", f"/users/{user_id}/consents/trefoil")
                self.pass_a_minute()
            self.assertEqual(self.statuses(token), [401])
            self.assertEqual(keycloak.admin("GET", f"/users/{user_id}/offline-sessions/{client_id}").json(), [])

    def test_the_scope_of_another_application_stops_no_sign_in(self) -> None:
        scope = keycloak.create("/client-scopes", {"name": "groups", "protocol": "openid-connect"})
        self.addCleanup(keycloak.admin, "DELETE", f"/client-scopes/{scope}")
        self.start(access_token_audiences=AUDIENCES)
        browser, _ = self.member("/shop")
        self.assertEqual(self.role_after_sign_in(browser), "editor")
        metadata = browser.send("GET", f"{SITE}/.well-known/oauth-protected-resource/mcp").json()
        keycloak.sign_in(browser, "assistant", " ".join(metadata["scopes_supported"]))
        self.start(scopes=["openid", "groups"])
        for text in [self.sign_in(self.member("/shop")[0]).text, self.log.read_text()]:
            self.assertRegex(text, "invalid_scope to the scopes .*openid groups.*trefoil.sign_in.oidc.scopes")

    def test_access_tokens_permit_what_their_audience_and_scope_say(self) -> None:
        self.start(access_token_audiences=AUDIENCES)
        scope = keycloak.create("/client-scopes", {"name": "trefoil:read", "protocol": "openid-connect"})
        keycloak.admin("PUT", f"{keycloak.client_path('grafana')}/optional-client-scopes/{scope}")
        admin, _ = self.member("/platform")
        calls: list[tuple[str, str, object]] = [("GET", LABELS, None), ("POST", f"{SITE}/mcp", MCP_CALL)]
        calls += [("POST", f"{API}/ingest_rules", DROP_RULE)]
        calls += [("POST", f"{API}/tokens", {"name": "lasting", "permissions": ["admin"]})]
        for name, tokens, expected in [
            ("MCP", keycloak.sign_in(admin, "assistant"), [200, 200, 403, 403]),
            ("a scope", keycloak.sign_in(admin, "grafana", "openid trefoil:read"), [200, 200, 403, 403]),
            ("Grafana", keycloak.sign_in(admin, "grafana"), [200, 200, 200, 403]),
            ("a service account", keycloak.tokens("reports", grant_type="client_credentials").json(), [200, 200, 403, 403]),
            ("another audience", keycloak.tokens("operator", grant_type="client_credentials").json(), [401] * 4),
        ]:
            caller = Browser(self.ports, token=tokens["access_token"])
            with self.subTest(name):
                self.assertEqual([caller.send(*call).status for call in calls], expected)
        self.sign_in(admin)
        self.assertEqual(admin.send(*calls[-1]).status, 200)


if __name__ == "__main__":
    unittest.main()
