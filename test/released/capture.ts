/**
 * Adds a release's stored data to `stored/`, from a pair of its real daemons. It then checks that this release starts on that data.
 * Needs root.
 *
 *     node test/released/capture.ts VERSION PROGRAMS
 */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from '../lab/command.ts';
import { labPrograms } from '../lab/programs.ts';
import { openCluster } from '../netns/cluster.ts';

const [version, programs] = process.argv.slice(2);
if (version === undefined || programs === undefined) throw new Error('usage: capture.ts VERSION PROGRAMS');

const configuration = `
primitive power stonith:fence_netns params socket=POWER
primitive app ocf:systole:dummy op monitor interval=10s
location app-on-n2 app 50: n2
property fencing-enabled=true fencing-action=off
`;

await using cluster = await openCluster(configuration, {
  nodes: ['n1', 'n2'],
  quorum: { two_node: true },
  settings: { timing: { profile: 'wan' } },
  programs,
});
const { lab } = cluster;
const directory = join(lab.folder, 'n1');
await cluster.runsOn('app', 'n1', 'n1');
await lab.systole('n1', 'configure', 'property', `x-written-by=${version}`);
await lab.powerOff('n2');
await cluster.runsOn('app', 'n1', 'n2');
// Not every release has this command.
await lab.trySystole('n1', ['backup', join(directory, 'backup')]);
await lab.machine('n1').run('cp', '-r', '/run/systole/resources', join(directory, 'resources'));
const { ended } = lab.daemon('n1');
await lab.signalDaemon('n1', 'TERM');
await ended;

const stored = join(import.meta.dirname, 'stored');
mkdirSync(stored, { recursive: true });
await run(['tar', '--create', '--gzip', '--file', join(stored, `${version}.tar.gz`), '--directory', directory, '.']);

for (const node of lab.nodes) lab.usePrograms(node, labPrograms());
lab.restartDaemon('n1');
await cluster.boot('n2');
await cluster.runsOn('app', 'n1', 'n1');
assert.ok((await lab.systole('n2', 'configure', 'show')).includes(`x-written-by=${version}`));
process.stdout.write(`${version}: captured, and this release has started on it\n`);
