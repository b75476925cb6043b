/** `systole backup`: saves the cluster configuration, and this node's settings, keys and secrets. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { copyRecordsOf, emptyCib, exportCib } from '@systole/cib';
import { indented, SystoleError } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { isSharedStatePath } from '@systole/machine/databases/shared-state';
import { parentsOf } from '@systole/machine/system/parents';
import { parse } from 'yaml';
import type { Context } from '../../shell/context.ts';
import { nodeFilePath } from '../../shell/node-file.ts';
import { secretsDirectory } from '../../host/secret-files.ts';
import { type ArchivedEntry, type ArchivedFile, archiveBytesMax, packBackup, unpackBackup } from './archive.ts';
import { collectDatabases } from './databases.ts';
import { ownershipOf } from './ownership.ts';
import { collectVersions } from './versions.ts';

/** Keys, certificates and scripts are far smaller. An earlier backup in the directory may be larger, and is skipped. */
const fileBytesMax = 1024 * 1024;

/** The settings whose value is the path of a file. */
const fileSettings: ReadonlySet<string> = new Set([
  'key',
  'certificate',
  'http_token',
  's3_credentials',
  'environment_file',
]);

function namedFiles(settings: unknown): readonly string[] {
  if (typeof settings !== 'object' || settings === null) return [];
  return Object.entries(settings).flatMap(([name, value]) =>
    typeof value === 'string' && fileSettings.has(name) ? [value] : namedFiles(value),
  );
}

const filesIn = (directory: string): readonly string[] =>
  existsSync(directory)
    ? readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((one) => join(directory, one))
    : [];

function isBackupFile(file: string, bytes: number): boolean {
  if (bytes > archiveBytesMax) return false;
  try {
    unpackBackup(readFileSync(file), file);
    return true;
  } catch (error) {
    if (error instanceof SystoleError) return false;
    throw error;
  }
}

function collectFiles(path: string, settings: string, output: string, omissions: string[]): readonly ArchivedFile[] {
  const directory = dirname(path);
  const written = parse(settings) as { readonly state?: string; readonly run?: string };
  const named = namedFiles(written).map((one) => resolve(directory, one));
  // The state and the membership note describe this machine's past. A restored node must start without them.
  const state = [written.state, written.run].flatMap((one) => (one === undefined ? [] : `${resolve(directory, one)}/`));
  const isWanted = (file: string): boolean =>
    file !== output &&
    !isSharedStatePath(file) &&
    !basename(file).startsWith(basename(path)) &&
    !state.some((one) => file.startsWith(one));
  const archived = (place: ArchivedFile['place'], base: string, file: string): readonly ArchivedFile[] => {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats?.isFile() !== true) return [];
    if (stats.size > fileBytesMax) {
      if (!isBackupFile(file, stats.size)) omissions.push(`${file}: it is larger than 1 MiB`);
      return [];
    }
    const name = place === 'absolute' ? file : relative(base, file);
    return [{ place, path: name, ...ownershipOf(stats), content: readFileSync(file).toString('base64') }];
  };
  const outside = new Set(named.filter((file) => !file.startsWith(`${directory}/`)));
  return [
    ...filesIn(directory)
      .filter(isWanted)
      .flatMap((file) => archived('settings', directory, file)),
    ...[...outside].flatMap((file) => archived('absolute', '/', file)),
    ...filesIn(secretsDirectory).flatMap((file) => archived('secrets', secretsDirectory, file)),
  ];
}

/** The directories on the paths to the files, whose modes may be all that protects them. Parents come first. */
function directoriesOf(files: readonly ArchivedFile[], directory: string): readonly ArchivedEntry[] {
  const bases = { settings: directory, secrets: secretsDirectory, absolute: '/' };
  const entries = [{ place: 'settings', path: 'systole.yaml' } as const, ...files].flatMap(({ place, path }) =>
    parentsOf(path).map((parent) => [join(bases[place], parent), { place, path: parent }] as const),
  );
  return [...new Map(entries)].map(([full, entry]) => ({ ...entry, ...ownershipOf(statSync(full)) }));
}

/** Replaces an earlier backup only once the new one is complete. */
async function writeArchive(file: string, bytes: Uint8Array): Promise<void> {
  try {
    if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) throw new Error('it is not a regular file');
    await replaceFile(file, bytes, 0o600);
  } catch (error) {
    throw new SystoleError('failed', `cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
}

export async function backup(context: Context, [file = '']: readonly string[]): Promise<void> {
  const [cib, { cluster, node, quorate, cibVersion }] = await Promise.all([
    context.client.cib(),
    context.client.status(),
  ]);
  const omissions = quorate
    ? []
    : ['any recent changes: this node has no quorum, so its configuration may be out of date'];
  const path = nodeFilePath(context);
  let settings: string;
  let files: readonly ArchivedFile[];
  let versions: readonly string[];
  try {
    settings = readFileSync(path, 'utf8');
    files = collectFiles(path, settings, resolve(file), omissions);
    versions = await collectVersions(context, cib.configuration, omissions);
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    const message = `cannot read this node's files: ${(error as Error).message}${isDenied ? '; run the backup as root' : ''}`;
    throw new SystoleError(isDenied ? 'permission' : 'failed', message);
  }
  const databases = await collectDatabases(context, cib, omissions);
  if (omissions.length > 0 && !context.options.isForced)
    throw new SystoleError(
      'failed',
      `${file} was not written, because the backup would not include:${indented(omissions)}\nTo save an incomplete backup anyway, use --force.`,
    );
  for (const omission of omissions) context.remark(`warning: the backup does not include ${omission}`);
  const nodes = cib.configuration.nodes.filter(({ type }) => type !== 'remote').map(({ name }) => name);
  const configuration = exportCib({ ...emptyCib, configuration: cib.configuration });
  const createdAt = new Date().toISOString();
  const directory = dirname(path);
  const facts = {
    file,
    cluster,
    node,
    cibVersion,
    files: [...files, ...databases].map(({ place, path: name }) => ({ place, path: name })),
  };
  const what = `configuration ${cibVersion} of cluster ${cluster}, ${versions.length === 0 ? '' : 'the files and releases of its services, '}and the settings, keys and secrets of ${node}, to ${file}`;
  if (context.options.isDryRun) return context.answer({ ...facts, isDryRun: true }, `would save ${what}`);
  const ownerships = { directories: directoriesOf(files, directory), settingsOwnership: ownershipOf(statSync(path)) };
  await writeArchive(
    file,
    packBackup({
      cluster,
      node,
      nodes,
      createdAt,
      cibVersion,
      configuration,
      copies: copyRecordsOf(cib),
      settings,
      directory,
      files: [...files, ...databases],
      versions,
      ...ownerships,
    }),
  );
  context.answer(facts, `saved ${what}\nKeep it confidential, and copy it off the cluster.`);
}
