import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { emptyCib, emptyConfiguration } from '@systole/cib';
import { checkCib } from '@systole/cib/schema';
import { describe, expect, test } from 'vitest';
import { printConfiguration, Session } from '../src/session.ts';

const examples = join(import.meta.dirname, '..', '..', '..', 'examples');
const files = readdirSync(examples, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.crm'));

const load = (text: string, name: string) => {
  const session = new Session(emptyConfiguration, { readFile: (path) => readFileSync(path, 'utf8') });
  session.run(text, name);
  return session.draft.finish();
};

/** Members are printed before their group or clone, so loading may reorder statements. */
const statements = (text: string): readonly string[] => text.split(/\n(?=\S)/u).toSorted();

describe('the examples', () => {
  test.for(files)('%s is valid, and survives a print and load round trip', (name) => {
    const configuration = load(readFileSync(join(examples, name), 'utf8'), name);
    expect(checkCib({ ...emptyCib, configuration })).toMatchObject({ ok: true });
    const shown = printConfiguration(configuration);
    expect(statements(printConfiguration(load(shown, 'shown')))).toEqual(statements(shown));
  });
});
