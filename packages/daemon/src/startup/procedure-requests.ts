/** Makes the requests of a driven procedure on behalf of this daemon. */
import type { Gathered } from '@systole/api';
import { withQuorum } from '@systole/cib';
import type { NodeRequest } from '@systole/node';
import type { Reply, Request } from '@systole/procedures/driven-requests';
import { unpackAnswers } from '../host/answers/unpack-answers.ts';
import type { Backend } from '../http/request/backend.ts';
import { keepProcedureLogs } from '../http/request/procedure-logs.ts';

type Sources = Pick<Backend, 'request' | 'predict' | 'answers' | 'node' | 'wall' | 'timeZone'>;
type Question = Extract<NodeRequest, { type: 'gather' }>['question'];

async function gather({ request }: Sources, question: Question): Promise<Gathered['parts'] | undefined> {
  const answer = await unpackAnswers(await request({ type: 'gather', question }));
  return answer.ok ? (answer.value as Gathered).parts : undefined;
}

/** A request that fails has an empty reply. The step repeats it until its timeout. */
export async function fulfil(sources: Sources, wanted: Request): Promise<Reply> {
  switch (wanted.type) {
    case 'survey': {
      const parts = await gather(sources, { what: 'service', request: wanted.survey });
      if (parts === undefined) return {};
      return {
        surveys: parts.flatMap(({ node, service }) => (service ? { node, ...service } : [])),
        failures: parts.flatMap(({ node, problem }) => (problem === undefined ? [] : { node, problem })),
      };
    }
    case 'logs': {
      const parts = (await gather(sources, { what: 'logs', resource: wanted.resource, lines: wanted.lines })) ?? [];
      const all = parts.flatMap(({ node, logs = [] }) => logs.map((log) => ({ node, ...log })));
      keepProcedureLogs(sources.node, wanted.resource, all);
      return { logs: all };
    }
    case 'cleanUp':
      for (const target of wanted.targets)
        if (!(await sources.request({ type: 'cleanUp', ...target, isWhole: false })).ok) return {};
      return { isCleaned: true };
    case 'forecast': {
      const present = { now: sources.wall(), timeZone: sources.timeZone };
      const forecast = await sources.answers.ask(
        wanted,
        withQuorum(sources.node.cib, true),
        present,
        'systole --dry-run …',
      );
      return forecast.ok ? { interrupted: (forecast.value.runs ?? []).map(({ id }) => id) } : {};
    }
    case 'settle': {
      const settled = await sources.predict({ type: 'settle' }, wanted.cib, {
        now: sources.wall(),
        timeZone: sources.timeZone,
      });
      return settled.ok ? { settled: settled.value } : {};
    }
  }
}
