/** The `drbd` example. It has no service, so one that stores orders is added to its group, as its README says. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buildNamesPackage } from '../../support/build.ts';
import { type Condition, serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { kernelState, publishKernelState } from './kernel-state.ts';

/** It acknowledges an order when that is on disk. An order may be cut short by a full disk, so each begins with a newline. */
const server = String.raw`
import http.server, os
orders = open('/srv/db/orders', 'ab', buffering=0)
os.fsync(os.open('/srv/db', os.O_RDONLY))
def store(data):
    if orders.write(data) < len(data):
        raise OSError('the disk is full')
    os.fsync(orders.fileno())
class Orders(http.server.BaseHTTPRequestHandler):
    def respond(self, action):
        if os.path.exists('/etc/orders-errors'):
            return self.send_error(503)
        body = action() or b''
        self.send_response(200)
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self):
        self.respond(lambda: self.path == '/orders' and open(orders.name, 'rb').read())
    def do_PUT(self):
        self.respond(lambda: store(b'\n%s ' % self.path[1:].encode()))
    def do_POST(self):
        self.respond(lambda: open('/srv/db/bulk', 'wb').write(os.urandom(1 << 20) * 32) and os.sync())
    def log_message(self, *args):
        pass
http.server.ThreadingHTTPServer(('', 8080), Orders).serve_forever()
`;

const service = `primitive orders ocf:systole:command params command="/usr/bin/python3 /opt/orders.py" \\
    meta health-check=http://localhost:8080/ op monitor interval=10s timeout=30s op start timeout=60s op stop timeout=60s
modgroup service add orders after data`;

const config = '/etc/drbd.d/db.res';

/** A firewall that drops packets is the hardest case, because the peer gets no error. */
export function droppedPort(port: number): Condition {
  const rules = (action: 'add' | 'delete'): string =>
    `for port in sport dport; do ip rule ${action} ipproto tcp $port ${port} blackhole; done`;
  return { begin: rules('add'), end: `${rules('delete')} || :` };
}

export const drbd: Setup = {
  name: 'drbd',
  kernels: { disk: 'local', packages: ['drbd-utils', 'psmisc'] },
  needs: ['curl', 'nc'],
  install: async (cluster) => {
    const names = join(cluster.machines.shared, 'names.deb');
    await copyFile(await buildNamesPackage(), names);
    // The package under test may be older than this one.
    await cluster.onAll(`dpkg --force-depends-version --install ${names}
cat >/opt/orders.py <<'END'${server}END`);
    await publishKernelState(cluster, '/proc/drbd');
  },
  configure: async (cluster) => {
    await followExample(cluster, 'drbd', 'Set up');
    await cluster.configure(service);
  },
  resource: 'service',
  request: 'curl -fsm 5 -X PUT http://$host:8080/$n',
  readBack: `curl -fsm 20 http://${serviceAddress}:8080/orders`,
  mainProcess: /^\/usr\/bin\/python3 \/opt\/orders\.py/u,
  errors: { begin: 'touch /etc/orders-errors', end: 'rm /etc/orders-errors' },
  brokenConfiguration: { begin: `echo typo >>${config}; sync`, end: `sed -i '/^typo$/d' ${config}; sync` },
  restart: 'systemctl try-restart drbd; drbdadm adjust db',
  dataDirectory: '/srv/db',
  standby: {
    // With protocol C, a connected secondary that is up to date has every acknowledged write.
    isReady: `${kernelState} | grep 'cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate'`,
    replication: {
      broken: droppedPort(7789),
      // DRBD keeps a bitmap instead of a log, so no absence is too long for it.
      bulkWrite: 'curl -fsm 120 -X POST http://$host:8080/',
    },
  },
};
