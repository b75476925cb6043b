/** Starts a database server in the sandbox of the distribution's unit. That unit is masked, so the server gets one of its own. */
import { glob, realpath, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { byCodeUnit, ignoreCodes, serverUnitPrefix } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { type Instance, messageOf, readOwnedFile } from './instance.ts';
import { formatServerUnit, type ServerUnit } from './server-unit.ts';

export interface Launch extends Pick<ServerUnit, 'argv' | 'writable' | 'readable'> {
  /** The names that distributions give the server's unit, without `.service`. The first one that exists is used. */
  readonly units: readonly string[];
}

const runtimeUnits = '/run/systemd/system';
/** In order of precedence. */
const unitDirectories = [
  '/etc/systemd/system.control',
  '/etc/systemd/system',
  runtimeUnits,
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];
/** If systemd takes longer to answer a query, the server starts without it. */
const systemdResponseMs = 10_000;

/** The unit's file and its drop-ins, or nothing if there is no such unit. A mask is skipped. */
export async function readUnitFiles(unit: string, directories = unitDirectories): Promise<readonly string[]> {
  const names = [...new Set([unit, unit.replace(/@.*/u, '@')])];
  const paths = names.flatMap((name) => directories.map((directory) => `${directory}/${name}.service`));
  const fragment = (await Promise.all(paths.map(readOwnedFile))).find(Boolean);
  if (fragment === undefined) return [];
  const dropIns = new Map<string, string>();
  for (const path of paths)
    for await (const name of glob('*.conf', { cwd: `${path}.d` })) dropIns.getOrInsert(name, `${path}.d/${name}`);
  const sorted = [...dropIns].toSorted(([a], [b]) => byCodeUnit(a, b));
  return [fragment, ...(await Promise.all(sorted.map(async ([, path]) => (await readOwnedFile(path)) ?? '')))];
}

/** An agent that runs outside the daemon's unit may be in other namespaces than systemd. */
const isUnderSystemd = (): boolean => /\/systole[^/]*\.service$/mu.test(readIfPresent('/proc/self/cgroup') ?? '');

const withTargets = async (paths: readonly string[]): Promise<readonly string[]> => {
  const targets = paths.map((path) => realpath(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG')));
  return [...new Set([...paths, ...(await Promise.all(targets)).filter((one) => one !== undefined)])];
};

/** Returns the name of the new unit, or undefined if the distribution has none. */
async function installUnit(
  instance: Instance,
  { units, argv, writable, readable }: Launch,
): Promise<string | undefined> {
  const { resource, user, runtime, call } = instance;
  const found = await Promise.all(units.map(async (name) => ({ name, sources: await readUnitFiles(name) })));
  const original = found.find(({ sources }) => sources.length > 0);
  if (original === undefined) return undefined;
  const facts = await instance.run(['sh', '-c', 'command -v "$0" && ulimit -Hn', argv[0] ?? '']);
  const [program = '', openFiles] = facts.split('\n');
  const unit = `${serverUnitPrefix}${basename(runtime).replaceAll(/[^\w.-]/gu, '_')}.service`;
  const text = formatServerUnit({
    description: `Database server ${resource}, with the settings of ${original.name}.service`,
    sources: original.sources,
    instance: original.name.split('@')[1] ?? '',
    user,
    program,
    argv,
    resource: call.environment['OCF_RESOURCE_INSTANCE'] ?? resource,
    runtime,
    writable: await withTargets(writable),
    readable: await withTargets(readable),
    openFiles: Number(openFiles),
  });
  await writeFile(`${runtimeUnits}/${unit}`, text, { signal: call.signal });
  // systemd usually has unloaded the unit, and then reads the file without a reload.
  const query = ['systemctl', 'show', '--value', '--property=NeedDaemonReload', unit];
  if ((await instance.run(query, 'systemctl', { timeoutMs: systemdResponseMs })).trim() !== 'no')
    await instance.run(['systemctl', 'daemon-reload']);
  return unit;
}

/** If systemd cannot execute the server, as in a container that forbids the sandbox, the server runs without one. */
export async function launchServer(instance: Instance, launch: Launch): Promise<void> {
  try {
    const unit = isUnderSystemd() ? await installUnit(instance, launch) : undefined;
    // systemd may not have noticed yet that the previous server has exited.
    if (unit !== undefined) return void (await instance.run(['systemctl', 'restart', unit]));
  } catch (error) {
    instance.call.signal.throwIfAborted();
    // The server was executed, and has exited immediately. The agent reports the cause.
    if (instance.marks.has('pid')) return;
    instance.call.log(`starting the server without its unit's sandbox: ${messageOf(error)}`);
  }
  await instance.launch(launch.argv);
}
