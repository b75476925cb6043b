/** The route that collects a resource's recent output from all members, for the shell and the console. */
import { type Gathered, logLinesDefault, logLinesMax, type ResourceLogs, type StatusReport } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { defined, ok, SystoleError } from '@systole/kernel';
import { readClusterQuery } from '@systole/node';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Backend } from '../request/backend.ts';
import type { Handler } from '../request/dispatch.ts';
import { procedureLogs } from '../request/procedure-logs.ts';
import type { AppContext } from '../request/respond.ts';

export const resourceLogsHandler =
  (backend: Backend, isReadOnly: (context: AppContext) => boolean = () => false): Handler<'getResourceLogs'> =>
  async ({ query, context }) => {
    if (isReadOnly(context)) throw new SystoleError('permission', 'a read-only session may not read logs');
    const { resource: name = '', lines = logLinesDefault } = query;
    const resource = resourceIdOf(name);
    if (query.procedure === 'true') return ok({ logs: procedureLogs(backend.node, resource), missing: [] });
    const report = backend.status.report({ hasOutput: true });
    const rows = report.resources.filter(({ rsc, within, group }) => [rsc, within, group].includes(resource));
    if (rows.length === 0) throw new SystoleError('notFound', `there is no resource "${name}"`);
    const question = readClusterQuery({ what: 'logs', resource, lines });
    if (question === undefined) throw new SystoleError('invalid', `lines must be a number from 1 to ${logLinesMax}`);
    const answer = await unpackAnswers(await backend.request({ type: 'gather', question }));
    if (!answer.ok) throw new SystoleError(answer.code, answer.message);
    const { parts, missing } = answer.value as Gathered;
    const logs = parts
      .toSorted((a, b) => (a.node < b.node ? -1 : 1))
      .flatMap(({ node, logs: own = [] }) => own.map((log) => ({ node, ...log })));
    const ids = new Set(rows.map(({ id }) => resourceIdOf(id)));
    const failures = failureOutputs(report).filter(
      (one) =>
        ids.has(one.resource) &&
        !logs.some(
          (log) =>
            log.resource === one.resource && log.node === one.node && log.lines.length > 0 && log.check !== 'standby',
        ),
    );
    return ok({
      logs: [...logs, ...failures].toSorted((a, b) => (a.at ?? 0) - (b.at ?? 0)),
      missing: unqueried(
        report,
        missing,
        rows.flatMap(({ nodes }) => nodes),
      ),
    });
  };

/** What a failed operation has printed. It is all there is of a service that has no log on that node. */
const failureOutputs = ({ troubles = [] }: StatusReport): ResourceLogs['logs'] =>
  troubles.flatMap(({ about: { resource, node }, output: lines, since: at }) =>
    resource === undefined || node === undefined || lines === undefined
      ? []
      : { resource: resourceIdOf(resource), node, source: 'output of the failed operation', lines, ...defined({ at }) },
  );

const unqueried = (
  { nodes }: StatusReport,
  silent: readonly string[],
  hosts: readonly string[],
): ResourceLogs['missing'] =>
  nodes.flatMap(({ name: node, kind, state }) => {
    if (kind !== 'member')
      return hosts.includes(node) ? { node, reason: 'logs are collected only from cluster members' } : [];
    if (silent.includes(node)) return { node, reason: 'it did not respond' };
    return state === 'offline' ? { node, reason: 'it is offline' } : [];
  });
