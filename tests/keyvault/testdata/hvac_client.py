"""Uses HCP through hvac. TestHvac sets the environment."""

import os
import unittest
from typing import Optional

import hvac
from hvac import exceptions

KV = {"mount_point": "demo/kv"}
TRANSIT = {"mount_point": "demo/transit"}


def connect(token: Optional[str] = None) -> hvac.Client:
    return hvac.Client(url=os.environ["VAULT_ADDR"], token=token, verify=os.environ["VAULT_CACERT"])


class Hvac(unittest.TestCase):
    def setUp(self) -> None:
        self.client = connect(os.environ["OWNER_TOKEN"])

    def test_login(self) -> None:
        self.assertFalse(self.client.sys.is_sealed())
        self.assertFalse(connect("wrong").is_authenticated())
        self.client.secrets.kv.v2.create_or_update_secret("login", {"a": 1}, **KV)
        app = connect()
        app.auth.approle.login(role_id="hcp", secret_id=os.environ["ACCESS_KEY"])
        self.assertTrue(app.is_authenticated())
        self.assertEqual(app.secrets.kv.v2.read_secret_version("login", **KV)["data"]["data"], {"a": 1})
        with self.assertRaises(exceptions.Forbidden):
            app.secrets.kv.v2.delete_metadata_and_all_versions("login", **KV)

    def test_kv(self) -> None:
        kv = self.client.secrets.kv.v2
        kv.create_or_update_secret("app/db", {"password": "one"}, cas=0, **KV)
        with self.assertRaises(exceptions.InvalidRequest):
            kv.create_or_update_secret("app/db", {"password": "lost"}, cas=0, **KV)
        kv.patch("app/db", {"port": 5432}, **KV)
        self.assertEqual(kv.read_secret_version("app/db", **KV)["data"]["data"], {"password": "one", "port": 5432})
        self.assertEqual(kv.list_secrets("app", **KV)["data"]["keys"], ["db"])
        kv.delete_latest_version_of_secret("app/db", **KV)
        with self.assertRaises(exceptions.InvalidPath):
            kv.read_secret_version("app/db", **KV)
        kv.undelete_secret_versions("app/db", [2], **KV)
        kv.delete_secret_versions("app/db", [1], **KV)
        kv.destroy_secret_versions("app/db", [1], **KV)
        kv.update_metadata("app/db", max_versions=5, **KV)
        metadata = kv.read_secret_metadata("app/db", **KV)["data"]
        self.assertEqual((metadata["max_versions"], metadata["versions"]["1"]["destroyed"]), (5, True))
        self.assertFalse(kv.read_configuration(**KV)["data"]["cas_required"])
        kv.delete_metadata_and_all_versions("app/db", **KV)
        with self.assertRaises(exceptions.InvalidPath):
            kv.read_secret_metadata("app/db", **KV)

    def test_encryption(self) -> None:
        transit = self.client.secrets.transit
        transit.create_key("orders", **TRANSIT)
        ciphertext = transit.encrypt_data("orders", "aGVsbG8=", **TRANSIT)["data"]["ciphertext"]
        transit.rotate_key("orders", **TRANSIT)
        ciphertext = transit.rewrap_data("orders", ciphertext, **TRANSIT)["data"]["ciphertext"]
        self.assertEqual(transit.decrypt_data("orders", ciphertext, **TRANSIT)["data"]["plaintext"], "aGVsbG8=")
        self.assertEqual(transit.read_key("orders", **TRANSIT)["data"]["latest_version"], 2)
        data_key = transit.generate_data_key("orders", "plaintext", **TRANSIT)["data"]
        batch = transit.decrypt_data("orders", "", batch_input=[{"ciphertext": data_key["ciphertext"]}], **TRANSIT)
        self.assertEqual(batch["data"]["batch_results"][0]["plaintext"], data_key["plaintext"])
        with self.assertRaisesRegex(exceptions.InvalidRequest, "context"):
            transit.encrypt_data("orders", "aGVsbG8=", context="YQ==", **TRANSIT)
        self.assertIn("orders", transit.list_keys(**TRANSIT)["data"]["keys"])
        transit.update_key_configuration("orders", deletion_allowed=True, **TRANSIT)
        transit.delete_key("orders", **TRANSIT)

    def test_signatures(self) -> None:
        transit = self.client.secrets.transit
        for key_type in ("ed25519", "ecdsa-p256"):
            transit.create_key(key_type, key_type=key_type, **TRANSIT)
            signature = transit.sign_data(key_type, "aGVsbG8=", **TRANSIT)["data"]["signature"]
            for message, is_valid in (("aGVsbG8=", True), ("b3RoZXI=", False)):
                result = transit.verify_signed_data(key_type, message, signature=signature, **TRANSIT)
                self.assertEqual(result["data"]["valid"], is_valid)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
