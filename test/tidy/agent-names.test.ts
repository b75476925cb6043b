/** Decisions read an agent's traits in `ra/src/traits.ts`, so that a new agent needs only a row there. */
import { expect, test } from 'vitest';
import { filesBelow, read } from '../support/repository.ts';

/** Fence agents have their own tables, in `stonith` and in the checks of `fencing-grace`. The other two packages imitate or configure agents. */
const sources = filesBelow('packages', ['.ts']).filter(
  (path) =>
    /^packages\/(?!ra\/|stonith\/|simulator\/|takeover\/)\w+\/src\//.test(path) && !path.endsWith('lint/grace.ts'),
);

const field = String.raw`[aA]gent\??\.(?:type|provider)(?: \?\? '')?`;
const comparisons = new RegExp(
  [
    String.raw`${field} [!=]== '`,
    String.raw`\.(?:has|get|includes)\([\w.?]*${field}\)`,
    String.raw`\bprovider [!=]== '`,
    String.raw`(?:[!=]== |case |With\()'ocf:\w+:`,
    String.raw`/\^?ocf:(?:\(\?:)?\w+:`,
  ].join('|'),
);

test.each([
  "agent?.type === 'Filesystem'",
  "provider !== 'systole'",
  "['redis', 'mariadb'].includes(item.agent?.type ?? '')",
  "agent === 'ocf:heartbeat:pgsql'",
  '/^ocf:(?:systole:check|pacemaker:ping)$/.test(agent)',
])('%s counts as a comparison', (line) => expect(line).toMatch(comparisons));

test("no other package compares an agent's name", () => {
  const found = sources.flatMap((path) =>
    read(path)
      .split('\n')
      .flatMap((line, index) => (comparisons.test(line) ? `${path}:${index + 1}: ${line.trim()}` : [])),
  );
  expect(found).toEqual([]);
});
