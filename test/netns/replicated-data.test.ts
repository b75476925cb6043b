/** Follows `docs/how-to/replicated-data.md` on machines with their own kernels, with an application on SQLite that already has data. */
import { expect, test, vi } from 'vitest';
import { debianRoot } from '../lab/debian-roots.ts';
import { labPackages, openInstalledKernelMachines } from '../lab/installed-kernel-machines.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { blocksIn, withLabAddresses } from './manual-steps.ts';

const page = 'docs/how-to/replicated-data.md';
const repairs = 'docs/how-to/repair-a-volume.md';
const nodes = ['n1', 'n2', 'n3'];
const packages = ['drbd-utils', 'python3', 'sqlite3', 'curl', 'e2fsprogs', 'attr', 'acl', 'psmisc'];

const installWiki = String.raw`useradd --system --uid 900 wiki
cat >/opt/wiki.py <<'END'
import http.server, sqlite3
db = sqlite3.connect('/var/lib/wiki/wiki.db', isolation_level=None)
db.execute('create table if not exists pages (name)')
class Wiki(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = ' '.join(name for name, in db.execute('select name from pages')).encode()
        self.send_response(200)
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)
    def do_PUT(self):
        db.execute('insert into pages values (?)', (self.path[1:],))
        self.do_GET()
    def log_message(self, *args):
        pass
http.server.HTTPServer(('', 8080), Wiki).serve_forever()
END
cat >/etc/systemd/system/wiki.service <<'END'
[Service]
User=wiki
StateDirectory=wiki
ExecStart=/usr/bin/python3 /opt/wiki.py
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload; sync`;

const addFiles = `cd /var/lib/wiki; echo text >a; ln a b; truncate -s 500M sparse
setfattr -n user.note -v kept a; setfacl -m u:nobody:r a`;
const describeFiles = `cd /var/lib/wiki; stat -c '%n %U %a %h %s' . a b; du sparse; getfattr -d -m - a`;

test(
  'a service keeps its data through a rollback, a move, a power cut, a replaced node and its removal',
  { ...skipIf(notHere, needs('debootstrap').unmet), timeout: 1_800_000 },
  async () => {
    const root = await debianRoot(labPackages, packages);
    await using machines = await openInstalledKernelMachines(await buildDebianPackage(), nodes, root, {
      disk: 'local',
    });
    const sh = async (node: string, script: string): Promise<string> => {
      const { code, stdout } = await machines.sh(node, withLabAddresses(script));
      expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
      return stdout.trim();
    };
    const command = (heading: string, index = 0, guide = page): string =>
      blocksIn(guide, heading)[index]?.replace('/dev/vdb', '/dev/ubdb') ?? 'false';
    const eventually = (node: string, script: string): Promise<string> =>
      vi.waitFor(() => sh(node, script), { timeout: 300_000, interval: 2000 });
    const write = (name: string): Promise<string> =>
      eventually('client', `curl -fsm 20 -X PUT http://10.0.0.100:8080/${name}`);
    const untilInSync = (node: string): Promise<string> =>
      eventually('n1', `systole node status-attr ${node} show replication-wiki-volume | grep in-sync`);

    const watchdog = '--watchdog-device /dev/watchdog1';
    const created = await sh(
      'n1',
      `systole cluster init --name lab --address 10.0.0.1 --watchdog ${watchdog} --fencing-grace 15s`,
    );
    await sh('n1', 'systole net set timing.suspect_max 8s; systole net set timing.suspect 6s');
    for (const node of ['n2', 'n3'])
      await sh(node, `systole cluster join ${/systole-join1\.\S+/u.exec(created)?.[0]} ${watchdog}`);
    for (const node of ['n1', 'n2']) await sh(node, installWiki);
    await sh('n1', 'systemctl enable --now wiki');
    await eventually('n1', 'curl -fs -X PUT http://localhost:8080/old');
    const files = await sh('n1', `${addFiles}\n${describeFiles}`);

    const add = command('Add a service with its data', 1);
    const writesAndFails =
      '"curl -fs -X PUT http://localhost:8080/accepted && touch /run/accepted; false" --start-timeout 20s';
    const failed = await machines.sh('n1', withLabAddresses(add.replace('http://localhost:8080/', writesAndFails)));
    expect(failed.stdout).toContain('wiki was not added');
    const acknowledged = await machines.sh('n1', 'test -e /run/accepted');
    expect(acknowledged.code, `the service accepted no write before the rollback:\n${failed.stdout}`).toBe(0);
    expect(await eventually('n1', 'curl -fs http://localhost:8080/'), failed.stdout).toMatch(/^old accepted/u);

    await sh('n1', add);
    expect(await sh('n1', add)).toContain('nothing to change');
    await write('first');
    await untilInSync('n2');
    expect(await sh('n1', command('Verify the copies', 0, repairs))).toContain('The copies of wiki are equal');
    await sh('n1', command('Add a service with its data', 2));
    expect(await sh('n2', describeFiles)).toBe(files);
    // With SQLite's default settings, this write survives only if the deletion of its journal is durable.
    await write('moved');

    await machines.lab.powerOff('n2');
    await write('failed-over');
    await sh('n3', installWiki);
    await sh('n1', command('Replace a node', 0, repairs));
    await untilInSync('n3');
    await sh('n1', 'systole --wait resource move wiki n3');
    const pages = await write('last');
    expect(pages).toMatch(/^old .*first.* moved.* failed-over.* last$/u);

    expect(await sh('n1', command('Remove the service'))).toContain('Its data is in /var/lib/wiki on n3');
    expect(await sh('n3', `sqlite3 /var/lib/wiki/wiki.db "select group_concat(name, ' ') from pages"`)).toBe(pages);
    expect(await sh('n3', describeFiles)).toBe(files);
  },
);
