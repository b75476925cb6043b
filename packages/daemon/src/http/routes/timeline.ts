/** The console's history routes: timeline, failovers, availability and configuration changes. */
import { type Changes, consoleRoutes, type Difference } from '@systole/api';
import { commandRows } from '@systole/diagnostics/history/undo-candidates';
import { defined, SystoleError } from '@systole/kernel';
import type { Backend } from '../request/backend.ts';
import { askNow } from '../request/present.ts';
import { type App, readerRoute, refuse } from '../request/respond.ts';
import { configurationAfterCommand, configurationAt, configurationRows } from '../request/rollback.ts';
import { SharedTimeline } from '../request/shared-timeline.ts';

const rowsUsual = 200;
const rowsMax = 1000;

const levels = { info: ['info', 'warn', 'error'], warn: ['warn', 'error'], error: ['error'] } as const;

/** @throws SystoleError if the parameter is not a non-negative number. */
function numberIn(query: Readonly<Record<string, string | undefined>>, name: string): number | undefined {
  const text = query[name];
  if (text === undefined) return undefined;
  const value = text.trim() === '' ? Number.NaN : Number(text);
  if (!Number.isFinite(value) || value < 0)
    throw new SystoleError('invalid', `${name} must be a number, not "${text}"`);
  return value;
}

export function timelineRoutes(app: App, backend: Backend): void {
  const timeline = new SharedTimeline(backend);

  readerRoute(app, consoleRoutes.timeline, 'read the history', async (context) => {
    const query = context.req.query();
    const { about = '', level = 'info' } = query;
    const wanted = Object.entries(levels).find(([name]) => name === level)?.[1];
    if (wanted === undefined) throw new SystoleError('invalid', `level must be info, warn or error, not "${level}"`);
    const before = numberIn(query, 'before');
    const question = {
      type: 'timeline',
      levels: wanted,
      limit: Math.min(rowsMax, Math.max(1, Math.floor(numberIn(query, 'limit') ?? rowsUsual))),
      hidesProtocol: query['protocol'] === 'hide',
      ...(about === '' ? {} : { about }),
      ...defined({ before }),
    } as const;
    return context.json(await timeline.answer(question, `systole history events ${about}`.trimEnd()));
  });

  readerRoute(app, consoleRoutes.failovers, 'read the history', async (context) => {
    const since = numberIn(context.req.query(), 'since') ?? 0;
    return context.json(await timeline.answer({ type: 'failovers', since }, 'systole history transitions'));
  });

  readerRoute(app, consoleRoutes.availability, 'read the history', async (context) => {
    const since = numberIn(context.req.query(), 'since');
    const until = numberIn(context.req.query(), 'until');
    const question = { type: 'availability', ...defined({ since, until }) } as const;
    return context.json(await timeline.answer(question, 'systole availability'));
  });

  readerRoute(app, consoleRoutes.changes, 'read the history of changes', (context) => {
    return context.json({ changes: commandRows(configurationRows(backend)) } satisfies Changes);
  });

  readerRoute(app, consoleRoutes.difference, 'read the history of changes', async (context) => {
    const epoch = numberIn(context.req.query(), 'epoch');
    if (epoch === undefined) throw new SystoleError('invalid', 'the parameter epoch is required');
    const first = numberIn(context.req.query(), 'first') ?? epoch;
    const [before, after] = [configurationAt(backend, first - 1), configurationAfterCommand(backend, first, epoch)];
    const outcome = await askNow(
      backend,
      { type: 'difference', before, after },
      `systole history diff ${first - 1} ${epoch}`,
    );
    return outcome.ok ? context.json({ difference: outcome.value } satisfies Difference) : refuse(context, outcome);
  });
}
