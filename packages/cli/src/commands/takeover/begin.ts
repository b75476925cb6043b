/**
 * `systole takeover begin`: forms the Systole cluster alongside Pacemaker, with the same names, addresses and votes but
 * on a different port. The daemon can run next to Pacemaker as long as it has no resources outside maintenance mode.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { SystoleError, withErrorContext } from '@systole/kernel';
import { formatEnvironment } from '@systole/ra/environment-file';
import { stringify } from 'yaml';
import type { Context } from '../../shell/context.ts';
import {
  corosyncConfPath as corosyncConf,
  parseCorosyncConf,
  type Section,
  translate,
  type Translated,
} from '@systole/takeover/corosync-conf';
import { corosyncGrace } from '@systole/takeover/corosync-grace';
import { siteEnvironment } from '@systole/takeover/site-environment';
import { newKey, writeKey } from '../cluster/key-file.ts';
import { readSecret } from '../../shell/secret-input.ts';
import { DIRECTORY } from '../cluster/node-files.ts';
import { networkPreflight } from '../cluster/preflight.ts';
import { initialValidity, obtainToken, offerInitialToken } from '../cluster/setup.ts';
import { outputOf, pacemakerDropIns, textOf } from './machine.ts';

/** Corosync is still using the default port, 5405. */
const PORT = 5415;
const stateDirectory = '/var/lib/systole';

export async function begin(context: Context, [text]: readonly string[]): Promise<void> {
  const file = join(DIRECTORY, 'systole.yaml');
  const directory = join(stateDirectory, 'takeover');
  const isDone = existsSync(file) && existsSync(directory);
  if (existsSync(file) && !isDone)
    throw new SystoleError('refused', `${file} already exists: this machine is already a Systole cluster node`);
  const { settings, notes } = await translated();
  const given = text === '-' ? readSecret(context, 'Token').trim() : text;
  const environment = siteEnvironment(textOf);
  const hasEnvironment = Object.keys(environment.variables).length > 0;
  const environmentFile = join(DIRECTORY, 'environment');
  const paths = { key: join(DIRECTORY, 'key'), ...(hasEnvironment ? { environment_file: environmentFile } : {}) };
  const content = `# Systole node configuration, generated from ${corosyncConf}. docs/reference/configuration.md explains every field.\n${stringify({ ...settings, ...paths })}`;
  for (const note of notes) context.remark(`note: ${note}`);
  for (const line of environment.skipped)
    context.remark(
      `note: ${line} is not a NAME=value line and is not copied; add what agents need to ${environmentFile}`,
    );
  if (context.options.isDryRun) {
    context.answer({ file, settings }, `would write ${file}:\n${content}\nand run: systemctl start systoled`);
    return;
  }
  const [link] = settings.links;
  if (!isDone) {
    const plan = { node: settings.node, nodes: settings.nodes, address: link?.address, port: PORT, isJoining: false };
    for (const remark of await networkPreflight(plan)) context.remark(`note: ${remark}`);
  }
  const joined = given === undefined || isDone ? undefined : await obtainToken(given);
  const key = isDone ? readFileSync(join(DIRECTORY, 'key'), 'utf8').trim() : (joined?.key ?? newKey());
  if (!isDone) {
    mkdirSync(DIRECTORY, { recursive: true, mode: 0o755 });
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(join(directory, 'beside'), '');
    writeKey(join(DIRECTORY, 'key'), key);
    if (hasEnvironment) writeFileSync(environmentFile, formatEnvironment(environment.variables), { mode: 0o600 });
    rmSync(`${file}.member`, { force: true }); // remove the membership marker of any previous node: this node is new
    writeFileSync(file, content, { mode: 0o644, flag: 'wx' });
  }
  const { limits, dependencies } = pacemakerDropIns();
  writeDropIn(context, 'limits', 'Service', limits);
  if (outputOf('systemctl', 'start', 'systoled') === undefined)
    context.remark(`cannot start systoled with systemctl; start it manually: systoled --config ${file}`);
  // Only now, because starting the daemon would also start a wanted unit that Pacemaker has stopped.
  writeDropIn(context, 'dependencies', 'Unit', dependencies);
  const { cluster, nodes } = settings;
  const facts = { cluster, configuration: file, nodes };
  const result = `This machine is now a node of the new cluster ${cluster}. Pacemaker is still managing the services.`;
  if (given !== undefined) return context.answer(facts, result);
  const { text: token, expiresAt } = await offerInitialToken(file, { cluster, key, port: PORT, nodes });
  const others = nodes.filter((name) => name !== settings.node);
  context.answer(
    { ...facts, token, expiresAt },
    `${result}\nKeep this token secret. ${initialValidity}; repeat this command for a new one.\n` +
      `On ${others.join(', ')}, which must reach TCP port ${PORT} of this machine, run:\n  systole takeover begin ${token}\n` +
      'Then, on any node, run systole takeover watch or systole takeover switch',
  );
}

/** Gives `systoled.service` these settings from Pacemaker's drop-ins. The file sorts before that of `systemctl edit`. */
function writeDropIn(context: Context, name: string, section: string, lines: readonly string[]): void {
  if (lines.length === 0) return;
  const directory = '/etc/systemd/system/systoled.service.d';
  const path = join(directory, `40-pacemaker-${name}.conf`);
  mkdirSync(directory, { recursive: true, mode: 0o755 });
  const header = '# Copied from the drop-ins of pacemaker.service by "systole takeover begin".';
  writeFileSync(path, [header, `[${section}]`, ...lines, ''].join('\n'), { mode: 0o644 });
  if (outputOf('systemctl', 'daemon-reload') === undefined)
    throw new SystoleError('failed', `systemctl daemon-reload failed after writing ${path}; repeat the command`);
  context.remark(`note: copied the ${name} of pacemaker.service to ${path}`);
}

async function translated(): Promise<Translated> {
  const text = withErrorContext('notFound', 'no Corosync cluster found on this machine', () =>
    readFileSync(corosyncConf, 'utf8'),
  );
  const conf = parseCorosyncConf(text);
  if (!conf.ok) throw new SystoleError('invalid', `${corosyncConf}: ${conf.error}`);
  const addresses = await resolved(conf.value);
  const result = translate(conf.value, {
    own: Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map(({ address }) => address)),
    resolve: (host) => addresses.get(host),
    names: namesByNumber(),
    port: PORT,
  });
  if (!result.ok) throw new SystoleError('invalid', `${corosyncConf}: ${result.error}`);
  return { ...result.value, notes: [...result.value.notes, corosyncGrace(conf.value).text] };
}

/** Resolves the host names that `corosync.conf` uses as ring addresses. */
async function resolved(conf: Section): Promise<ReadonlyMap<string, string>> {
  const nodes = conf.sections.filter(({ name }) => name === 'nodelist').flatMap(({ sections }) => sections);
  const hosts = nodes
    .flatMap(({ values }) => [...values])
    .filter(([name, value]) => /^ring\d+_addr$/.test(name) && isIP(value) === 0)
    .map(([, value]) => value);
  const found = new Map<string, string>();
  for (const host of new Set(hosts)) {
    try {
      found.set(host, (await lookup(host)).address);
    } catch (error) {
      throw new SystoleError('notFound', `${corosyncConf}: cannot resolve host name ${host}`, {
        cause: error,
      });
    }
  }
  return found;
}

/** `crm_node --list` prints `1 n1 member`. */
const namesByNumber = (): ReadonlyMap<string, string> =>
  new Map(
    (outputOf('crm_node', '--list') ?? '').split('\n').flatMap((line): readonly (readonly [string, string])[] => {
      const [number = '', name = ''] = line.trim().split(/\s+/);
      return /^\d+$/.test(number) && name !== '' ? [[number, name]] : [];
    }),
  );
