import { type Configuration, withDefaultSelfHealing } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { declaredState } from '../src/edits/declared-state.ts';
import { Session } from '../src/session.ts';

const created = withDefaultSelfHealing(configured('node n1'));
const app = 'primitive app ocf:heartbeat:Dummy\n';
const files = [app, `${app}rsc_defaults resource-stickiness=1`, `${app}rsc_defaults own: resource-stickiness=1`];

function loaded(base: Configuration, text: string, method: 'update' | 'replace' | 'push'): Session['draft'] {
  const session = new Session(base, { readFile: () => text });
  session.load(text, 'file', method);
  return session.draft;
}

const valuesIn = ({ resourceDefaults }: Configuration): readonly unknown[] =>
  resourceDefaults
    .flatMap(({ pairs }) => pairs.filter(({ name }) => name === 'self-healing'))
    .map(({ value }) => value);

test.each(['update', 'replace', 'push'] as const)('load %s changes self-healing only if the file sets it', (method) => {
  for (const file of files) expect(valuesIn(loaded(created, file, method).finish())).toEqual(['true']);
  for (const id of ['', 'own:'])
    expect(valuesIn(loaded(created, `rsc_defaults ${id} self-healing=false`, method).finish())).toEqual(['false']);
  expect(valuesIn(loaded(configured('node n1'), app, method).finish())).toEqual([]);
});

test.each(files)('apply keeps self-healing, and finds no difference the second time: %j', (file) => {
  const applied = (base: Configuration): Configuration =>
    declaredState(base, loaded(base, file, 'replace').items).configuration;
  const once = applied(created);
  expect(valuesIn(once)).toEqual(['true']);
  expect(applied(once)).toBe(once);
});
