"""Replaces the cloud SDKs and the clients of their metadata services, so that a cloud agent sends no request at all."""
import io
import sys
import urllib.request
from types import SimpleNamespace as Stub

from machines import NAMES, is_on, note


def azure():
    """A machine whose network is blocked is still shutting down when the test ends."""

    def get(_group, name, *_view, **_options):
        state = "running" if is_on(name) else "stopped"
        return Stub(instance_view=Stub(statuses=[Stub(code="PowerState/" + state)]))

    def power_off(_group, name, **_options):
        note(name, "power", "off" if is_on(name, "network") else "stopping")

    def set_network(_compute, _network, _group, name, verb):
        note(name, "network", "off" if verb == "block" else "on")

    machines = Stub(
        list=lambda _group: [Stub(name=name) for name in NAMES],
        get=get,
        begin_power_off=power_off,
        begin_start=lambda _group, name: note(name, "power", "on"),
    )
    sys.modules["azure_fence"] = Stub(
        get_azure_config=lambda _options: Stub(RGName="group"),
        get_azure_compute_client=lambda _config: Stub(virtual_machines=machines),
        get_azure_network_client=lambda _config: Stub(),
        get_network_state=lambda _compute, _network, _group, name: "on" if is_on(name, "network") else "off",
        set_network_state=set_network,
    )


def aws():
    """n2 is the instance i-2, and the agent runs on i-1."""

    def select(Filters=None, InstanceIds=None):
        name = (InstanceIds or Filters[0]["Values"])[0].replace("i-", "n")
        if Filters:
            return [Stub(state={"Name": "running" if is_on(name) else "stopped"})]
        return Stub(stop=lambda **_: note(name, "power", "off"), start=lambda: note(name, "power", "on"))

    def metadata(_url, **_options):
        return Stub(content=b"i-1")

    sys.modules["requests"] = Stub(get=metadata, put=metadata, HTTPError=OSError)
    sys.modules["boto3"] = Stub(
        set_stream_logger=lambda *_: None,
        resource=lambda *_, **__: Stub(instances=Stub(filter=select)),
    )


def google():
    def request(result):
        return Stub(uri="", headers={}, execute=lambda: result)

    def operation(state):
        def begin(instance, **_):
            note(instance, "power", state)
            return request({"name": "operation"})

        return begin

    def describe(name):
        return {"id": name[1], "name": name, "status": "RUNNING" if is_on(name) else "TERMINATED"}

    instances = Stub(
        get=lambda instance, **_: request(describe(instance)),
        list=lambda **_: request({"items": [describe(name) for name in NAMES]}),
        reset=operation("cycle"),
        stop=operation("off"),
        start=operation("on"),
    )
    operations = Stub(list=lambda **_: request({}), get=lambda **_: request({"status": "DONE"}))
    discovery = Stub(build=lambda *_, **__: Stub(instances=lambda: instances, zoneOperations=lambda: operations))
    sys.modules["googleapiclient"] = Stub(discovery=discovery, _auth=Stub(default_credentials=lambda: None))
    sys.modules["googleapiclient.discovery"] = discovery
    sys.modules["httplib2"] = Stub()
    sys.modules["google.oauth2.credentials"] = Stub(Credentials=None)
    urllib.request.build_opener = lambda *_: Stub(open=lambda *_, **__: io.BytesIO(b"images/debian"))
