/** Decides, from what the members' servers contain, which nodes a database uses, and whether they are fit for it. */
import { formatBytes, indented } from '@systole/kernel';
import type { DatabaseFacts, DatabaseKind, Verdict } from '@systole/procedures/database-task';
import { refused } from '@systole/procedures/run';
import { listContents } from '../postgresql/checks.ts';
import { databaseKinds } from './kinds.ts';

export interface Surveyed {
  readonly node: string;
  /** Undefined if it is not installed, or if there is a `problem`. */
  readonly server?: DatabaseFacts | undefined;
  /** Why it is unknown what the node has. */
  readonly problem?: string | undefined;
}

export interface Installed extends Surveyed {
  readonly server: DatabaseFacts;
}

export interface Wishes {
  readonly dataFrom?: string | undefined;
  readonly standbys?: readonly string[] | undefined;
  /** The last primary of an earlier database with the same name. */
  readonly former?: string | undefined;
  /** The primary if no server has data. */
  readonly preferred?: string | undefined;
}

const hasData = ({ server }: Surveyed): boolean => (server?.contents.length ?? 0) > 0;
const isInstalled = (one: Surveyed): one is Installed => one.server !== undefined;

function describe(kind: DatabaseKind, { node, server, problem }: Surveyed): string {
  const { title, packages } = databaseKinds[kind];
  if (server === undefined) return `${node}: ${problem ?? `${title} is not installed; install ${packages}`}`;
  return `${node}: ${server.contents.length === 0 ? 'is empty' : `contains ${listContents(server.contents)}`}`;
}

/** @throws SystoleError `refused` unless the node has answered, and has a server. */
export function serverOn(kind: DatabaseKind, surveyed: readonly Surveyed[], node: string): Installed {
  const found = surveyed.find((one) => one.node === node) ?? { node, problem: 'it is offline' };
  if (isInstalled(found)) return found;
  throw refused(`cannot set up ${databaseKinds[kind].title} on ${describe(kind, found)}. Nothing was changed`);
}

function choosePrimary(kind: DatabaseKind, surveyed: readonly Surveyed[], wishes: Wishes): string {
  const { dataFrom, standbys = [], former, preferred } = wishes;
  // A machine that has been reinstalled since then is empty.
  const last = surveyed.find((one) => one.node === former && (hasData(one) || one.problem !== undefined))?.node;
  if (last !== undefined && (standbys.includes(last) || (dataFrom ?? last) !== last))
    throw refused(`${last} was the last primary, so it has the newest data; specify --data-from ${last}`);
  const named = dataFrom ?? last;
  if (named !== undefined) return named;
  const others = surveyed.filter(({ node }) => !standbys.includes(node));
  const [holder, second] = others.filter(hasData);
  if (holder !== undefined && second === undefined) return holder.node;
  const list = indented(surveyed.map((one) => describe(kind, one)));
  const failed = others.filter(({ problem }) => problem !== undefined);
  if (holder !== undefined || (failed.length > 0 && failed.length < others.length))
    throw refused(`cannot tell which node has the data; specify it with --data-from NODE. Nothing was changed:${list}`);
  const usable = others.filter(isInstalled);
  const first = usable.find(({ node }) => node === preferred) ?? usable[0];
  if (first === undefined) throw refused(`no node can be the primary; nothing was changed:${list}`);
  return first.node;
}

/** Without `standbys`, every other node that has the server installed becomes one. @throws SystoleError `refused` */
export function chooseNodes(
  kind: DatabaseKind,
  surveyed: readonly Surveyed[],
  wishes: Wishes,
): { readonly primary: Installed; readonly standbys: readonly Installed[] } {
  const primary = serverOn(kind, surveyed, choosePrimary(kind, surveyed, wishes));
  const others = surveyed.filter(({ node }) => node !== primary.node);
  const names = wishes.standbys ?? others.filter(isInstalled).map(({ node }) => node);
  if (names.length === 0)
    throw refused(
      `no node can be a standby; nothing was changed:${indented(others.map((one) => describe(kind, one)))}`,
    );
  return { primary, standbys: [...new Set(names)].map((node) => serverOn(kind, surveyed, node)) };
}

/** @param isOwnData Its data is a former copy of this database, which the agent compares with the primary's. */
export function checkStandby({ server }: Installed, primary: Installed, isOwnData: boolean): Verdict {
  const { release, contents, freeBytes } = server;
  const source = primary.server;
  const parameters = { ...server.parameters, ...server.paths };
  const differing = Object.entries({ ...source.parameters, ...source.paths }).filter(
    ([name, value]) => parameters[name] !== value,
  );
  const problems = [
    ...(release === source.release
      ? []
      : [`it has ${release}, but ${primary.node} has ${source.release}; install the same release`]),
    ...differing.map(
      ([name, value]) => `its ${name} is ${parameters[name]}, but ${value} on ${primary.node}; make them the same`,
    ),
    ...(freeBytes >= source.bytes
      ? []
      : [`a copy needs ${formatBytes(source.bytes)}, but only ${formatBytes(freeBytes)} are free`]),
  ];
  const risks =
    contents.length === 0 || isOwnData
      ? []
      : [`it contains ${listContents(contents)}, which would be moved aside for a copy from ${primary.node}`];
  return { problems, risks, warnings: [] };
}
