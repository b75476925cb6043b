/** Plans `service rotate-password`. */
import { listed } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { initialVersion, mayPrepare, membersOf, preparedDatabases } from '../preparation.ts';
import type { PasswordRotation } from '../steps/rotation.ts';
import { needUpgraded } from './database-restart.ts';
import type { ServicePlan } from './plan.ts';
import { needQuorum, type Planner } from './planner.ts';

export function planRotation(planner: Planner, service: string): ServicePlan {
  const { cib, commandLine, random } = planner;
  serviceNamed(cib.configuration, service);
  const database = preparedDatabases(cib.configuration).find((one) => one.service === service);
  if (database === undefined)
    throw refused(`${service} is not a PostgreSQL, MariaDB or Redis database whose password the cluster manages`);
  const { kind, resource, parameters, rotation: from = { used: initialVersion } } = database;
  const owner = parameters['pgdba'] ?? 'postgres';
  if (kind === 'postgresql' && (parameters['repuser'] ?? 'postgres') === owner)
    throw refused(`${service} replicates as the superuser ${owner}; use ALTER ROLE instead`);
  needQuorum(planner, '"service rotate-password"');
  needUpgraded(planner);
  const running = membersOf(cib, resource).filter(({ role }) => role !== undefined);
  if (running[0]?.role !== 'primary') throw refused(`${service} has no primary; see "systole status"`);
  const paused = running.find(({ node }) => !mayPrepare(cib, node, database));
  if (paused !== undefined) throw refused(`${service} is unmanaged or in maintenance on ${paused.node}`);

  const nodes = running.map(({ node }) => node);
  const input: PasswordRotation = { service, resource, from, to: random(12) };
  const facts = { service, nodes };
  return {
    action: 'changed',
    differences: [],
    preview: { facts, text: `The command would change the replication password on ${listed(nodes)}.` },
    work: {
      type: 'procedure',
      claim: { kind: 'service-rotate-password', node: running[0].node, command: commandLine, input },
      report: {
        verb: 'given a new password',
        restored:
          '. Replication continues, and the old password may still work. See "systole status", and repeat the command',
        facts: { ...facts, done: true },
        text: `${service} has a new replication password on ${listed(nodes)}. Any other node gets it before it starts the server.`,
      },
    },
  };
}
