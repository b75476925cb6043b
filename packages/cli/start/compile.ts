/**
 * Writes a V8 code cache next to each chunk of the built shell, for the Node.js that runs this script. V8 compiles a
 * function on its first call, so the shell first runs some typical commands on temporary files, without a daemon.
 *
 * Without arguments, the script drives that process. With arguments, it runs as the shell and updates the caches on
 * exit.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { compiledOf, firstPiece, Loader } from './load.ts';

const configuration = `
node 1: n1
node 2: n2
node 3: n3
primitive power stonith:fence_ipmilan params ip=192.0.2.1 pcmk_host_list="n1 n2 n3" op monitor interval=60s
primitive address ocf:systole:vip params ip=192.0.2.100 op monitor interval=10s timeout=20s
primitive www lsb:nginx op monitor interval=10s utilization cpu=1
primitive data ocf:heartbeat:Stateful op monitor interval=10s role=Promoted op monitor interval=11s
primitive ping ocf:pacemaker:ping op monitor interval=10s
group web address www
clone copies data meta promotable=true notify=true interleave=true
clone pings ping
location prefer-n1 web 50: n1
location lead copies rule $role=Promoted 100: #uname eq n1
colocation web-with-data inf: web copies:Promoted
order data-then-web Mandatory: copies:promote web:start
rsc_defaults resource-stickiness=100
`;

const allUp = ['n1', 'n2', 'n3'].flatMap((node) => ['--node-up', node]);

/** Warm-up commands, each preceded by the file that receives its output. */
const exercises: readonly (readonly [output: string, ...words: string[]])[] = [
  ['new.xml', 'configure', '--file', 'web.crm', '--to-xml'],
  ['output', 'simulate', '--xml', 'new.xml', '--quorum', 'yes', ...allUp, '--save-output', 'running.xml'],
  ['output', 'simulate', '--xml', 'running.xml', '--node-fail', 'n1', '--format', 'json'],
  ['output', 'help'],
];

const loader = new Loader(import.meta.dirname);

function keep(): void {
  for (const [filename, script] of loader.scripts) writeFileSync(compiledOf(filename), script.createCachedData());
}

function exercise(): void {
  const directory = mkdtempSync(join(tmpdir(), 'systole-compile-'));
  const env = { HOME: directory, SYSTOLE_SOCKET: join(directory, 'none') };
  try {
    writeFileSync(join(directory, 'web.crm'), configuration);
    for (const [output, ...words] of exercises) {
      const printed = execFileSync(process.execPath, [import.meta.filename, ...words], {
        cwd: directory,
        env,
        stdio: 'pipe',
      });
      writeFileSync(join(directory, output), printed);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}

if (process.argv.length > 2) {
  process.on('exit', keep);
  loader.require(firstPiece);
} else {
  const pieces = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.js'));
  for (const name of pieces) loader.script(join(import.meta.dirname, name));
  keep();
  exercise();
}
