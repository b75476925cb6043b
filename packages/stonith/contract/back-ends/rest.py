"""An HTTPS server on the loopback interface, with the power functions of Redfish and of vCenter."""
import json
import os
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import unquote

from machines import NAMES, is_on, note


def redfish(path, body):
    """n2 is /redfish/v1/Systems/n2."""
    machine = path.split("/")[4]
    if body:
        note(machine, "power", {"On": "on", "ForceOff": "off"}[json.loads(body)["ResetType"]])
    actions = {"#ComputerSystem.Reset": {"target": path + "/Reset"}}
    return {"PowerState": "On" if is_on(machine) else "Off", "Actions": actions}


def vcenter(path, _body):
    """n2 is the guest "Web 2"."""
    if "/power/" in path:
        machine, _, verb = path.split("/")[-3:]
        note(machine, "power", {"start": "on", "stop": "off"}[verb])
    if "/vcenter/vm" not in path:
        return {"value": "session"}
    wanted = path.partition("filter.names=")[2]
    guests = [
        {"vm": name, "name": "Web " + name[1], "power_state": "POWERED_ON" if is_on(name) else "POWERED_OFF"}
        for name in NAMES
    ]
    return {"value": [guest for guest in guests if wanted in ("", guest["name"])]}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        api = redfish if self.path.startswith("/redfish/") else vcenter
        response = json.dumps(api(unquote(self.path), body)).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        self.wfile.write(response)

    do_POST = do_DELETE = do_GET


def serve():
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(os.environ["SERVER_CERT"], os.environ["SERVER_KEY"])
    server = HTTPServer(("127.0.0.1", 443), Handler)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
