"""Renews the leader key as a former primary would, with the image's Patroni, and fails unless that is refused."""
import runpy

import patroni.__main__
import yaml
from patroni.dcs import get_dcs


def renew() -> None:
    with open("/usr/lib/hcp-postgres/patroni.yml") as file:
        dcs = get_dcs({**yaml.safe_load(file), "name": "former", "ttl": 20, "retry_timeout": 30})
    leader = dcs.get_cluster().leader.name
    assert not dcs.update_leader(None), "it has taken the key from " + leader
    assert dcs.get_cluster(True).leader.name == leader


patroni.__main__.main = renew
runpy.run_path("/usr/lib/hcp-postgres/patroni", run_name="__main__")
