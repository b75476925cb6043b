/** What the planner needs from a kind of database: the inspection of its servers, and the tasks that hand them over to the cluster. */
import { indented } from '@systole/kernel';
import type { Verdict } from '@systole/procedures/task';
import { refused } from '@systole/procedures/run';
import type { Candidate } from '../databases/choose-nodes.ts';
import { databaseKinds, type DatabaseName } from '../databases/kinds.ts';
import type { Database } from '../definition/database.ts';
import type { Definition } from '../definition/options.ts';
import type { ServiceRequest } from '../definition/request.ts';
import type { DatabaseChange, Handover } from '../steps/databases.ts';
import type { ProcedureWork } from './plan.ts';
import type { Planner, Planning } from './planner.ts';

/** @throws SystoleError `refused` unless every member knows its steps. */
export function databaseClaim({ isUpgraded, commandLine }: Planner, input: DatabaseChange): ProcedureWork['claim'] {
  if (!isUpgraded)
    throw refused(
      'the members run different releases of Systole; finish the upgrade first (see "systole cluster diff")',
    );
  return { kind: 'service-database', node: input.primary, command: commandLine, input };
}

interface Takeover {
  readonly handovers: readonly Handover[];
  /** What has changed for the clients, once it has succeeded. */
  readonly remarks?: readonly string[];
}

/** The functions refuse by throwing a SystoleError. */
export interface Setup {
  /** Its inspection starts a stopped server for a moment. */
  readonly startsServers: boolean;
  /** Returns one candidate for each of the nodes. The parameters do not describe an installation yet. */
  readonly inspect: (planner: Planner, database: Database, nodes: readonly string[]) => Planning<readonly Candidate[]>;
  /** Checks the servers of the standbys and, if the database is new, that of the primary, whose handover then comes first. */
  readonly takeOver: (
    planner: Planner,
    database: Database,
    nodes: { readonly primary: string; readonly standbys: readonly string[]; readonly isNew: boolean },
  ) => Planning<Takeover>;
  /** Checks that a running database can use TLS. Returns a procedure if its parameter is not enough, even if that is set already. */
  readonly encrypt: (
    planner: Planner,
    database: Database,
    primary: string | undefined,
  ) => Planning<ProcedureWork['claim'] | undefined>;
  /** Completes a change with what only the servers know. */
  readonly complete?: (
    planner: Planner,
    database: Database,
    request: ServiceRequest,
    primary: string | undefined,
  ) => Planning<ServiceRequest>;
  /** For an export: the options that only its servers know, and what no option can express. */
  readonly unstated?: (
    caller: Pick<Planner, 'random'>,
    database: Database,
  ) => Planning<{ readonly options: Definition; readonly omissions: readonly string[] }>;
}

/** Reports the warnings. @throws SystoleError `refused` with the problems of all nodes. */
export function enforce(
  { isForced, remark }: Pick<Planner, 'isForced' | 'remark'>,
  kind: DatabaseName,
  judged: readonly (readonly [node: string, verdict: Verdict])[],
): void {
  const problems = judged.flatMap(([node, { problems: own, risks }]) =>
    [...own, ...(isForced ? [] : risks.map((text) => `${text}; to accept that, use --force`))].map(
      (text) => `${node}: ${text}`,
    ),
  );
  if (problems.length > 0)
    throw refused(`${databaseKinds[kind].title} is not ready; nothing was changed:${indented(problems)}`, { problems });
  for (const [node, { risks, warnings }] of judged)
    for (const text of [...risks, ...warnings]) remark(`warning: ${node}: ${text}`);
}
