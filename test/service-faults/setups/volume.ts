/** `service add --data --disk`, for an application on SQLite that is already running with data. An arbiter has the third vote. */
import { runArbiter } from '../../lab/arbiter.ts';
import { atEveryBoot } from '../../lab/server-setup.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { type Condition, serviceAddress, type Setup } from '../setup.ts';
import { droppedPort } from './drbd.ts';
import { kernelState, publishKernelState } from './kernel-state.ts';

const existingPages = 200;

/** It acknowledges a page when SQLite has synced it. It lists none if the database is damaged, or has lost its existing pages. */
export const server = String.raw`
import http.server, os, sqlite3, threading
port = int(open('/etc/wiki.conf').read())
db = sqlite3.connect('/var/lib/wiki/wiki.db', isolation_level=None, check_same_thread=False)
db.executescript('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL')
lock = threading.Lock()
def query(*arguments):
    with lock:
        return [row[0] for row in db.execute(*arguments)]
def pages():
    is_intact = query('PRAGMA integrity_check') == ['ok'] and query('SELECT count(*) FROM existing') == [${existingPages}]
    return ' '.join(query('SELECT name FROM pages') if is_intact else []).encode()
class Wiki(http.server.BaseHTTPRequestHandler):
    def respond(self, action):
        if os.path.exists('/etc/wiki-errors'):
            return self.send_error(503)
        body = action() or b''
        self.send_response(200)
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self):
        self.respond(lambda: self.path == '/pages' and pages())
    def do_PUT(self):
        self.respond(lambda: query('INSERT INTO pages VALUES (?)', [self.path[1:]]))
    def do_POST(self):
        self.respond(lambda: open('/var/lib/wiki/bulk', 'wb').write(os.urandom(1 << 20) * 48) and os.sync())
    def log_message(self, *args):
        pass
http.server.ThreadingHTTPServer(('', port), Wiki).serve_forever()
`;

export const createDatabase = `python3 - <<'END'
import os, sqlite3
with sqlite3.connect('/var/lib/wiki/wiki.db') as db:
    db.executescript('CREATE TABLE pages (name TEXT); CREATE TABLE existing (body BLOB)')
    db.executemany('INSERT INTO existing VALUES (?)', [[os.urandom(4000)] for _ in range(${existingPages})])
END`;

/** 160 MiB in the middle of the spare disk, so that its signatures are visible only through this device. */
const [sectors, workingDisk] = [327_680, 'linear /dev/ubdb 2048'];
const useTable = (target: string): string =>
  `dmsetup reload data --table '0 ${sectors} ${target}'; dmsetup resume --nolockfs --noudevsync data`;

export const dataDisk = '/dev/mapper/data';

export const createDataDisk = `modprobe dm-mod; dmsetup create --noudevsync data --table '0 ${sectors} ${workingDisk}'; ln -sf ../dm-0 ${dataDisk}`;

/** Every request to the disk fails. */
export const failedDisk: Condition = { begin: useTable('error'), end: useTable(workingDisk) };

export const pausedDisk: Condition = {
  begin: 'dmsetup suspend --nolockfs --noudevsync data',
  end: 'dmsetup resume --noudevsync data',
};

export const brokenLink = droppedPort(7800);

export const bulkWrite = 'curl -fsm 120 -X POST http://$host:8080/';

const add = (program: string): string =>
  `systole service add wiki ${program} --ip ${serviceAddress} --check http://localhost:8080/ --data /var/lib/wiki --disk ${dataDisk}`;

/** Runs the application as a plain command. Each start of a unit reloads systemd, which takes half a minute in a guest kernel. */
export const addAsCommand = `systemctl stop wiki; ${add('--command "/usr/bin/python3 /opt/wiki.py" --data-from n1')}`;

/** The arbiter runs on the client, so that the faults of the table never reach it. */
const arbiterAddress = '10.77.0.250';

export async function formWithArbiter(cluster: SystemdCluster, profile: string | undefined): Promise<void> {
  await cluster.form(profile);
  const key = await cluster.sh('n1', 'systole-arbiter derive --cluster lab --key /etc/systole/key');
  await runArbiter(cluster.lab, cluster.lab.client, arbiterAddress, `${key}\n`);
  await cluster.sh('n1', `systole quorum device add arbiter ${arbiterAddress}`);
  await cluster.enableFencing();
}

export const volume: Setup = {
  name: 'volume',
  variantOf: 'application',
  kernels: { disk: 'local', packages: ['drbd-utils', 'dmsetup'] },
  needs: ['curl', 'nc'],
  install: async (cluster) => {
    await cluster.onAll(`cat >/opt/wiki.py <<'END'${server}END
printf '[Service]\nExecStart=/usr/bin/python3 /opt/wiki.py\n' >/lib/systemd/system/wiki.service
echo 8080 >/etc/wiki.conf; mkdir /var/lib/wiki`);
    await atEveryBoot(cluster.machines, 'disk', createDataDisk);
    await publishKernelState(cluster, '/proc/drbd');
    await cluster.sh('n1', `${createDatabase}\nsystemctl start wiki`);
  },
  form: formWithArbiter,
  configure: add('--unit wiki'),
  resource: 'wiki',
  check: { intervalMs: 5000 },
  request: 'curl -fsm 5 -X PUT http://$host:8080/$n',
  readBack: `curl -fsm 20 http://${serviceAddress}:8080/pages`,
  mainProcess: /^\/usr\/bin\/python3 \/opt\/wiki\.py/u,
  errors: { begin: 'touch /etc/wiki-errors', end: 'rm /etc/wiki-errors' },
  brokenConfiguration: { begin: 'echo typo >/etc/wiki.conf; sync', end: 'echo 8080 >/etc/wiki.conf; sync' },
  restart: 'systemctl restart wiki',
  dataDirectory: '/var/lib/wiki',
  standby: {
    isReady: `${kernelState} | grep 'cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate'`,
    replication: { broken: brokenLink, bulkWrite, pausedDisk },
  },
};
