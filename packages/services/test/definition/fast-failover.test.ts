import { expect, test } from 'vitest';
import { fastWiki } from '../../../../test/support/fast-failover.ts';
import { configured } from '../../../diagnostics/test/support.ts';
import { withChangedService } from '../../src/definition/apply.ts';
import { fastFailoverWarnings } from '../../src/definition/fast-failover.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { change } from './support.ts';

function set(options: string, text = fastWiki) {
  const before = configured(text);
  const request = change(before, `wiki ${options}`);
  const after = withChangedService(before, request, []);
  return [definitionOf(after, 'wiki')['fast-failover'], fastFailoverWarnings(request, after).join('\n')];
}

test('setting the option says what it gives up, and other changes keep it', () => {
  expect(set('--fast-failover 2s')).toEqual(['2s', expect.stringMatching(/pause.*2s kills wiki[^]*suspended machine/)]);
  expect(set('--start-timeout 5min')).toEqual(['1s', '']);
  expect(set('--unset fast-failover')).toEqual([undefined, '']);
});

test('a change that takes its effect away says so', () => {
  expect(set('--needs db', `${fastWiki}primitive db systemd:db`)[1]).toMatch(/has no effect, because .* requires db/);
});

test('it needs a volume, and a delay that outlasts a change of the membership', () => {
  expect(() => set('--fast-failover 1s', 'primitive wiki systemd:wiki')).toThrow('requires a replicated volume');
  expect(() => set('--fast-failover 2s --needs db', `${fastWiki}primitive db systemd:db`)).toThrow(
    'would have no effect',
  );
  expect(() => set('--fast-failover 100ms')).toThrow('at least 500ms');
});
