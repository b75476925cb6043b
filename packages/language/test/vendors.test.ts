/** Configurations in the style of vendor guides, with their prompts, line breaks and quoting. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { emptyConfiguration } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { printConfiguration, Session } from '../src/session.ts';
import { configured, noFiles } from '../../diagnostics/test/support.ts';

const directory = join(import.meta.dirname, 'vendors');

/** The text does not preserve resource order: groups and clones are printed after their members. */
const statements = (text: string): readonly string[] => text.split(/\n(?!\t)/).toSorted();

describe("a vendor's configuration", () => {
  test.each(readdirSync(directory))('is accepted as typed, and survives a round trip: %s', (file) => {
    const given = configured(readFileSync(join(directory, file), 'utf8'));
    const shown = printConfiguration(given);
    const session = new Session(emptyConfiguration, noFiles);
    session.load(shown, file, 'replace');
    expect(statements(printConfiguration(session.draft.finish()))).toEqual(statements(shown));
    expect(given.resources.length).toBeGreaterThan(1);
  });
});
