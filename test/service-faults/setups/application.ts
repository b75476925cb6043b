/** `service add` with and without `--stateless`, for a unit that has `Restart=always` and is running on every node. */
import { serviceAddress, type Setup } from '../setup.ts';

const server = `
import http.server, os
port = int(open('/etc/shop.conf').read())
class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(503 if os.path.exists('/run/shop-errors') else 200)
        self.end_headers()
    def log_message(self, *args):
        pass
http.server.ThreadingHTTPServer(('', port), Shop).serve_forever()
`;

const unit =
  '[Service]\nExecStart=/usr/bin/python3 /opt/shop.py\nRestart=always\n[Install]\nWantedBy=multi-user.target';

const add = `systole service add shop --unit shop --ip ${serviceAddress} --check http://localhost:8080/`;

export const application: Setup = {
  name: 'application',
  needs: ['/usr/bin/python3', 'curl'],
  install: (cluster) =>
    cluster.onAll(`cat >/opt/shop.py <<'END'${server}END
printf '${unit}\n' >/lib/systemd/system/shop.service
echo 8080 >/etc/shop.conf
systemctl daemon-reload; systemctl enable --now shop`),
  configure: `${add} --no-data`,
  resource: 'shop',
  check: { intervalMs: 5000 },
  request: `curl -fsm 2 http://${serviceAddress}:8080/`,
  mainProcess: /^\/usr\/bin\/python3 \/opt\/shop\.py/u,
  errors: { begin: 'touch /run/shop-errors', end: 'rm /run/shop-errors' },
  brokenConfiguration: { begin: 'echo typo >/etc/shop.conf', end: 'echo 8080 >/etc/shop.conf' },
  restart: 'systemctl restart shop',
};

export const hotStandby: Setup = {
  ...application,
  name: 'hot-standby',
  configure: `${add} --stateless`,
  check: { intervalMs: 2000 },
  standby: { isReady: 'curl -fsm 2 http://$host:8080/', overlapMsMax: 2000 },
};
