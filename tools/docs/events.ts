/** The reference of log events and status findings, from their catalogs. The catalogs are first checked against the source. */
import { filesBelow, read } from '../../test/support/repository.ts';
import { eventCatalog, messagingEventCatalog } from './event-catalog.ts';
import { findingCatalog } from './finding-catalog.ts';
import { code, type Sections, table } from './markdown.ts';

type Catalog = Readonly<Record<string, string>>;

/** An event name follows `event:`, a log level, or the opening parenthesis of a logging call. */
const eventPattern = /(?:event: |(?:log|report)\(\s*|(?:level|'(?:debug|info|warn|error)'),\s*)'([a-z]+\.[a-zA-Z]+)'/gu;
const messagingEventPattern = /report\(\s*'([a-zA-Z]+)'/gu;
const findingPattern = /code: '([a-z]+\.[a-zA-Z]+)'/gu;

/** These names are assembled at run time, so the source does not contain them. */
const assembledEvents = ['fencing.ok', 'fencing.pending', 'quorum.held', 'quorum.uncertain'];

const sourceOf = (directory: string): string =>
  filesBelow(directory, ['.ts'])
    .filter((path) => path.includes('/src/') && !path.startsWith('packages/simulator/'))
    .map(read)
    .join('\n');

export function eventSections(): Sections {
  const source = sourceOf('packages');
  return {
    findings: checkedTable(
      'Code',
      findingCatalog,
      'finding-catalog.ts',
      sourceOf('packages/diagnostics'),
      findingPattern,
    ),
    events: checkedTable('Event', eventCatalog, 'event-catalog.ts', source, eventPattern),
    messaging: checkedTable(
      'Event',
      messagingEventCatalog,
      'event-catalog.ts',
      sourceOf('packages/messaging'),
      messagingEventPattern,
    ),
  };
}

function checkedTable(title: string, catalog: Catalog, file: string, source: string, pattern: RegExp): string {
  const used = new Set([...source.matchAll(pattern)].map(([, name = '']) => name));
  const missing = [...used].filter((name) => !(name in catalog));
  if (missing.length > 0) throw new Error(`describe ${missing.join(', ')} in tools/docs/${file}`);
  const unused = Object.keys(catalog).filter(
    (name) => !source.includes(`'${name}'`) && !assembledEvents.includes(name),
  );
  if (unused.length > 0) throw new Error(`the source no longer uses ${unused.join(', ')}; update tools/docs/${file}`);
  const rows = Object.keys(catalog)
    .toSorted()
    .map((name) => [code(name), catalog[name] ?? '']);
  return table([title, 'Meaning'], rows);
}
