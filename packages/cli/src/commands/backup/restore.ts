/**
 * `systole restore`. On a machine that is not a node, it writes the settings, keys and secrets. On a running node, it
 * restores the cluster configuration. These are separate steps, so that no service starts before its data is back.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { restoredNote } from '@systole/api';
import { allPrimitives, type Cib, isEqual, type Json } from '@systole/cib';
import { migrateCopies } from '@systole/cib/migrations';
import { renderPlan } from '@systole/diagnostics/decision/plan';
import { listed, SystoleError } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { loadCluster } from '@systole/machine/backups/cluster';
import { type BackupKey, formatKey, keyFilePath, readKey } from '@systole/machine/backups/key-file';
import { heldServices } from '@systole/services/backups/targets';
import { parse } from 'yaml';
import { commit, wantedOfFile } from '../../shell/change.ts';
import { readCibXml } from '../../shell/cib-xml.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import { readBytes } from '../../shell/compressed-file.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { nodeFilePath } from '../../shell/node-file.ts';
import { secretsDirectory } from '../../host/secret-files.ts';
import { hasEarlierState } from '../../host/state-directory.ts';
import { present } from '../../host/time-zone.ts';
import { checkNodeFile } from '../cluster/check-node-file.ts';
import { remainingSteps } from '../cluster/cluster-settings.ts';
import { configurationAfter, withLiveProtections } from '../cib/import.ts';
import { type ArchivedEntry, type Backup, type Ownership, unpackBackup } from './archive.ts';
import { announce } from '../service/command.ts';
import {
  isLocation,
  refuseWhileWritten,
  replicationSteps,
  restoreHeldServices,
  startRestoredNode,
  withHeldServices,
} from './from-location.ts';
import { misplacedError, misplacedServices, withStopped } from './misplaced-data.ts';
import { refuseBesideOldCluster } from './old-cluster.ts';
import { restoreOwnership } from './ownership.ts';
import { withRestoredCopies } from './restored-copies.ts';
import { describesNode, restoredSettings } from './restored-settings.ts';
import { testClusterName, testConfiguration, testKey, testSettings } from './test-cluster.ts';
import { restoreVersions } from './versions.ts';
import { restoreOptions } from '../../options/root.ts';

interface MachineOptions {
  readonly node?: string;
  readonly test?: boolean;
  readonly address?: string;
  readonly peers?: readonly string[];
}

export async function restore(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, restoreOptions, { allowPositionals: true });
  const [file, extra] = positionals;
  if (file === undefined || extra !== undefined)
    throw new UsageError('restore: expected one backup file', '  usage: systole restore FILE [--node NAME]');
  if (isLocation(file) && values.key === undefined && !existsSync(keyFilePath))
    throw new UsageError('restore: a location requires --key with the file that "systole backup-key" has written');
  const key = isLocation(file) ? readKey(values.key) : undefined;
  const backup = unpackBackup(
    key === undefined ? readBytes(file) : await loadCluster(file.startsWith('s3://') ? file : resolve(file), key),
    file,
  );
  const { cib } = readCibXml(backup.configuration, file);
  const path = values.dir === undefined ? nodeFilePath(context) : resolve(values.dir, 'systole.yaml');
  // From a location, one command on each machine is the whole recovery.
  const isWhole = key !== undefined && values.dir === undefined && values.test !== true && !context.options.isDryRun;
  if (!existsSync(path)) {
    const { facts, text, steps } = restoreMachine(context, backup, path, values, file);
    if (!isWhole) return context.answer(facts, text + remainingSteps(steps));
    // The login for S3 may have changed since the backup.
    if (!existsSync(keyFilePath) || readKey().revision < key.revision)
      await replaceFile(keyFilePath, formatKey(key), 0o600);
    announce(context, text);
    const missing = await startRestoredNode(context, backup.nodes);
    if (missing.length === 0)
      return await restoreConfiguration(context, backup, cib, file, { key, isShared: true }).catch((error: unknown) => {
        if (!(error instanceof SystoleError) || error.code !== 'conflict') throw error;
        leaveToOther(context);
      });
    const next = [
      `Run this restore on ${listed(missing)}. The last machine restores the services; if it is lost, repeat the command here`,
    ];
    return context.answer({ ...facts, nextSteps: next }, `The daemon is running.${remainingSteps(next)}`);
  }
  const isRepeated = key !== undefined && values.dir === undefined && describesNode(readFileSync(path, 'utf8'), values);
  if (!isRepeated && Object.keys(values).some((name) => !['test', 'prune', 'key'].includes(name)))
    throw new SystoleError(
      'refused',
      `${path} already exists, so this machine is a node${key === undefined ? '' : ' with other settings'}; to restore the configuration, omit the options`,
    );
  await restoreConfiguration(context, backup, cib, file, { ...values, key });
}

const leaveToOther = (context: Context): void =>
  context.answer({ changed: false }, 'Another node is restoring the services.');

interface WrittenSettings {
  readonly state?: string;
  readonly key?: string;
  readonly quorum?: { readonly device?: { readonly arbiter?: unknown } };
}

const pathOf = ({ place, path }: ArchivedEntry, directory: string): string =>
  join({ settings: directory, secrets: secretsDirectory, absolute: '/' }[place], path);

type FileToWrite = Ownership & { readonly path: string; readonly content: Buffer };

const filesOf = ({ files }: Backup, directory: string): readonly FileToWrite[] =>
  files.map((file) => ({ ...file, path: pathOf(file, directory), content: Buffer.from(file.content, 'base64') }));

/** Creates the directories and writes the files. Nothing is readable by others before it has its owner and mode. */
function writeAll(context: Context, backup: Backup, directory: string, files: readonly FileToWrite[]): void {
  const saved = new Map(backup.directories.map((entry) => [pathOf(entry, directory), entry]));
  const own = (path: string, ownership: Ownership): void => {
    const warning = restoreOwnership(path, ownership);
    if (warning !== undefined) context.remark(warning);
  };
  const prepared = new Set<string>();
  const prepare = (path: string): void => {
    if (prepared.has(path) || path === dirname(path)) return;
    prepared.add(path);
    prepare(dirname(path));
    const entry = saved.get(path);
    const isNew = !existsSync(path);
    const isInside = [directory, secretsDirectory].some((base) => path.startsWith(`${base}/`));
    if (isNew) mkdirSync(path, { mode: entry !== undefined || isInside ? 0o700 : 0o755 });
    // An existing directory elsewhere, such as /etc/ssl, belongs to the new machine.
    if (entry !== undefined && (isNew || entry.place !== 'absolute')) own(path, entry);
    else if (isNew && path.startsWith(`${directory}/`))
      context.remark(`warning: this backup does not record the mode of ${path}, so only its owner may enter it`);
  };
  const written: string[] = [];
  try {
    for (const file of files) {
      prepare(dirname(file.path));
      writeFileSync(file.path, file.content, { mode: 0o600, flag: 'wx', flush: true });
      written.push(file.path);
      own(file.path, file);
    }
  } catch (error) {
    for (const path of written) rmSync(path, { force: true });
    const code = (error as NodeJS.ErrnoException).code === 'EACCES' ? 'permission' : 'failed';
    throw new SystoleError(code, `nothing was restored: ${(error as Error).message}`);
  }
}

interface RestoredMachine {
  readonly facts: Readonly<Record<string, unknown>>;
  readonly text: string;
  readonly steps: readonly string[];
}

function restoreMachine(
  context: Context,
  backup: Backup,
  path: string,
  given: MachineOptions,
  file: string,
): RestoredMachine {
  const { nodes } = backup;
  const isTest = given.test === true;
  const cluster = isTest ? testClusterName(backup.cluster) : backup.cluster;
  const node = given.node ?? hostname().split('.')[0] ?? '';
  if (!nodes.includes(node))
    throw new UsageError(
      `${node} is not a node of cluster ${cluster}`,
      `  Use --node with one of: ${nodes.join(', ')}`,
    );
  const directory = dirname(path);
  const adapted = restoredSettings(backup, {
    node,
    directory,
    local: Object.values(networkInterfaces()).flatMap((list = []) => list.flatMap(({ cidr }) => cidr ?? [])),
    addresses: given.address?.split(',') ?? [],
    peers: (given.peers ?? []).map((list) => list.split(',')),
  });
  const settings = isTest ? testSettings(adapted, backup.cluster) : adapted;
  const written = parse(settings) as WrittenSettings;
  const state = resolve(directory, written.state ?? '/var/lib/systole');
  if (hasEarlierState(state))
    throw new SystoleError(
      'refused',
      `${state} holds the state of an earlier node; stop its daemon and move the directory aside first`,
    );
  const key = resolve(directory, written.key ?? '/etc/systole/key');
  const files = filesOf(backup, directory).map((one) =>
    isTest && one.path === key ? { ...one, content: testKey(one.content) } : one,
  );
  const conflict = files.find((one) => existsSync(one.path) && !readFileSync(one.path).equals(one.content));
  if (conflict !== undefined)
    throw new SystoleError('refused', `${conflict.path} exists and differs from the backup; move it away first`);
  const missing = files.filter((one) => !existsSync(one.path));
  const paths = [...missing.map((one) => one.path), path];
  const facts = { cluster, node, createdAt: backup.createdAt, files: paths };
  if (context.options.isDryRun)
    return { facts, text: `would write:\n  ${paths.join('\n  ')}\n\n${settings}`, steps: [] };
  writeAll(context, backup, directory, missing);
  try {
    mkdirSync(directory, { recursive: true, mode: 0o755 });
    checkNodeFile(context, path, settings);
    rmSync(`${path}.member`, { force: true });
    writeAll(context, backup, directory, [
      { path: `${path}.member`, mode: 0o644, content: Buffer.from(restoredNote) },
      { path, mode: 0o644, ...backup.settingsOwnership, content: Buffer.from(settings) },
    ]);
  } catch (error) {
    for (const one of missing) rmSync(one.path, { force: true });
    throw error;
  }
  const others = nodes.filter((one) => one !== node);
  const steps = [
    ...(isTest ? [] : ['Make sure that the old machines are powered off']),
    // A running arbiter takes a known node at a new address for a clone, and ignores it.
    ...(written.quorum?.device?.arbiter === undefined
      ? []
      : ['On the arbiter, run: systemctl restart systole-arbiter']),
    ...(others.length === 0 ? [] : [`Run this restore on ${others.join(', ')}, unless you already have`]),
    'On every node, run: systole cluster enable && systole cluster start',
    `When all nodes are online${isLocation(file) ? '' : " and the services' data is in place"}, run this on one node: systole --wait restore ${isTest ? '--test ' : ''}${file}`,
  ];
  return {
    facts: { ...facts, nextSteps: steps },
    text: `This machine is now node ${node} of cluster ${cluster}, from the backup of ${backup.createdAt}.`,
    steps,
  };
}

async function restoreConfiguration(
  context: Context,
  backup: Backup,
  saved: Cib,
  file: string,
  {
    test: expectsTest = false,
    prune = false,
    key,
    isShared = false,
  }: {
    /** The other machines may be running the same command, and only one must continue. */
    readonly isShared?: boolean;
    readonly key: BackupKey | undefined;
    readonly test?: boolean | undefined;
    readonly prune?: boolean | undefined;
  },
): Promise<void> {
  const status = await context.client.status();
  const { cluster, quorate } = status;
  // A test cluster never gets the original's fence devices, even if the operator forgets --test.
  const isTest = cluster !== backup.cluster && cluster === testClusterName(backup.cluster);
  if (expectsTest && !isTest)
    throw new SystoleError('refused', `this is a node of cluster ${cluster}; run restore --test on spare machines`);
  const cib = isTest ? { ...saved, configuration: testConfiguration(saved.configuration) } : saved;
  if (!quorate)
    throw new SystoleError('noQuorum', 'restoring the configuration requires quorum; start the other nodes first');
  const { isForced, isDryRun } = context.options;
  if (cluster !== backup.cluster && !isTest && !isForced)
    throw new SystoleError(
      'refused',
      `${file} is a backup of cluster ${backup.cluster}, and this is ${cluster}; use --force to restore it anyway`,
    );
  // The backup may predate the removal of a member, which must not get its vote back.
  const live = await context.client.cib();
  const isRebuilt = live.configuration.resources.length === 0;
  const bringsData = key !== undefined && !isTest;
  if (isShared && !isRebuilt) return leaveToOther(context);
  if (bringsData && !isDryRun && heldServices(live.configuration).length > 0) {
    const restored = await restoreHeldServices(context, file, cib.configuration);
    const nextSteps = replicationSteps(cib.configuration, restored);
    return context.answer(
      { restored, nextSteps },
      `restored the data of ${listed(restored)}${remainingSteps(nextSteps)}`,
    );
  }
  try {
    if (isRebuilt && !isTest && !isForced) await refuseBesideOldCluster(context, status, cib.configuration);
    if (isRebuilt && bringsData && !isForced) await refuseWhileWritten(context, cib.configuration, key);
  } catch (error) {
    // The addresses and the uploads may be those of the services that the other node has just started.
    if (!isShared || (await context.client.cib()).configuration.resources.length === 0) throw error;
    return leaveToOther(context);
  }
  const isKnown = (name: string): boolean => live.configuration.nodes.some((node) => node.name === name);
  const nodes = cib.configuration.nodes.filter(({ name, type }) => type === 'remote' || isKnown(name));
  for (const { name } of cib.configuration.nodes.filter((one) => !nodes.includes(one)))
    context.remark(`warning: ${name} is in the backup, but is not a node now; to add it: systole cluster add ${name}`);
  const { configuration, copies } = migrateCopies({ ...cib.configuration, nodes }, backup.copies);
  const online = status.nodes.flatMap(({ name, state }) => (state === 'online' ? name : []));
  const given = {
    ...cib,
    configuration: isRebuilt && bringsData ? await withHeldServices(context, configuration, online) : configuration,
  };
  // On a terminal, the operator confirms the plan below.
  const mayPrune = prune || (context.terminal.isInteractive && !isForced);
  const merged = await configurationAfter(context, isRebuilt ? given : await withLiveProtections(context, given), {
    mayPrune,
  });
  if (merged === undefined) return;
  if (isShared && merged.live.configuration.resources.length > 0) return leaveToOther(context);
  const misplaced = isTest ? [] : await misplacedServices(context, status, merged.cib.configuration);
  const stopped = { ...merged.cib, configuration: withStopped(merged.cib.configuration, misplaced) };
  const after = { ...merged, cib: withRestoredCopies(merged.live, stopped, copies) };
  const isSame = isEqual(after.live.configuration as unknown as Json, after.cib.configuration as unknown as Json);
  if (!isSame && !isDryRun && after.live.configuration.resources.length > 0) {
    const plan = renderPlan(after.live, after.cib, present());
    if (!(await context.confirm(`${plan}Replace the configuration with the backup of ${backup.createdAt}?`))) return;
  }
  const secrets = filesOf({ ...backup, files: backup.files.filter(({ place }) => place === 'secrets') }, '');
  const missing = secrets.filter(({ path }) => !existsSync(path));
  if (missing.length > 0 && !isDryRun) {
    writeAll(context, backup, dirname(nodeFilePath(context)), missing);
    context.remark('restored missing secrets on this node; run the same command on the other nodes to restore theirs');
  }
  if (!isDryRun) await restoreVersions(context, backup);
  // Whatever depends on a misplaced service stays down, and its error says why.
  const wanted = misplaced.length === 0 && !(isRebuilt && bringsData) ? wantedOfFile(context, after.cib) : undefined;
  const committed = await commit(context, `restore ${file}`, after.live, after.cib, wanted, 'import');
  if (misplaced.length > 0 && !isDryRun) throw misplacedError(misplaced);
  if (committed === undefined) return;
  const restored = bringsData ? await restoreHeldServices(context, file, cib.configuration) : [];
  if (isTest) context.remark('this test cluster has no fence devices, alerts or tickets, and starts no resources');
  const steps = [
    ...(isRebuilt && allPrimitives(cib.configuration.resources).some(({ agent }) => agent?.class === 'stonith')
      ? ['Make sure that the fence devices control these machines and not the old ones: systole stonith verify']
      : []),
    ...replicationSteps(cib.configuration, restored),
  ];
  context.answer(
    { version: committed.version, ...(bringsData && { restored }), nextSteps: steps },
    `restored the configuration of ${backup.createdAt} as ${committed.version}${restored.length === 0 ? '' : `, and the data of ${listed(restored)}`}${remainingSteps(steps)}`,
  );
}
