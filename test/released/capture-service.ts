/**
 * Adds to `stored/` what a release stores for a PostgreSQL pair or a replicated volume, including each step of the procedures
 * that set it up. It then checks that this release serves that data. Needs root.
 *
 *     node test/released/capture-service.ts VERSION COMMIT database|volume
 */
import assert from 'node:assert/strict';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { until } from '../lab/command.ts';
import { openSetup } from '../service-faults/open-setup.ts';
import { serviceAddress, type Setup } from '../service-faults/setup.ts';
import { postgresql, setUpPair } from '../service-faults/setups/postgresql.ts';
import { addAsCommand, volume } from '../service-faults/setups/volume.ts';
import { buildVersion } from '../support/build.ts';

const [version, commit, service] = process.argv.slice(2);
if (version === undefined || commit === undefined || (service !== 'database' && service !== 'volume'))
  throw new Error('usage: capture-service.ts VERSION COMMIT database|volume');

/** Keeps the CIB record of each position of each procedure, as `/root/procedures/NUMBER/cib`. */
const recordProcedures = String.raw`cat >/root/record.py <<'END'
import os, re, time
seen = set()
while True:
    time.sleep(0.02)
    try: record = open('/var/lib/systole/cib', 'rb').read()
    except FileNotFoundError: continue
    step = re.search(rb'"procedure":.*?"kind":"(.*?)".*?position\W+(\d+)', record)
    if step and step.groups() not in seen:
        seen.add(step.groups())
        os.makedirs('/root/procedures/%02d' % len(seen))
        open('/root/procedures/%02d/cib' % len(seen), 'wb').write(record)
END
mkdir /root/procedures; setsid --fork python3 /root/record.py </dev/null >/dev/null 2>&1`;

const release = await buildVersion(commit);
const present = await buildVersion();
const setup: Setup = service === 'database' ? postgresql : volume;
const agentFiles = service === 'database' ? 'var/lib/pgsql' : 'var/lib/drbd etc/drbd.d';

await using stack = new AsyncDisposableStack();
const machines = () => Promise.resolve({ usesApt: true });
const cluster = await openSetup({ ...setup, machines, configure: recordProcedures }, release.debianPackage, stack);
const { shared } = cluster.machines;
const write = async (number: number): Promise<void> => {
  const request = `host=${serviceAddress} n=${number}; ${setup.request}`;
  await until('a write succeeds', async () => (await cluster.trySh('client', request)).code === 0, 240_000, 1000);
};

await (service === 'database' ? setUpPair(cluster, release.checkout) : cluster.sh('n1', addAsCommand));
await write(1);
await cluster.sh('n2', 'systole --wait cluster stop');
await write(2);
await cluster.sh(
  'n1',
  `cp -r /run/systole/resources /root; systole --force --wait cluster stop
tar --create --gzip --file ${shared}/stored.tar.gz --directory / var/lib/systole ${agentFiles} --directory /root resources procedures`,
);
await copyFile(join(shared, 'stored.tar.gz'), join(import.meta.dirname, 'stored', `${version}-${service}.tar.gz`));

await copyFile(present.debianPackage, join(shared, 'present.deb'));
await cluster.onAll(`apt-get -y install ${shared}/present.deb && systole cluster start`);
await write(3);
assert.deepEqual((await cluster.sh('client', `host=${serviceAddress}; ${setup.readBack}`)).split(/\s+/u), [
  '1',
  '2',
  '3',
]);
process.stdout.write(`${version}: captured, and this release serves its ${service}\n`);
