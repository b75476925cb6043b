/** A deliberately broken variant patches source text. If that text has changed, the variant tests nothing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { variants } from '../simulation/broken/variants.ts';
import { defects } from '../soak/broken/defects.ts';

const packages = join(import.meta.dirname, '../../packages');

describe('a deliberately broken variant', () => {
  test.for([...variants, ...Object.values(defects)])(
    'matches its file exactly once: $name',
    ({ file, find, replace }) => {
      const source = readFileSync(join(packages, file), 'utf8');
      expect(source.split(find)).toHaveLength(2);
      expect(replace).not.toBe(find);
    },
  );
});
