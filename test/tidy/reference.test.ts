/** The generated parts of the reference match the tables in the code. */
import { expect, test } from 'vitest';
import { generatedFiles } from '../../tools/docs/reference.ts';
import { read } from '../support/repository.ts';

test.for([...generatedFiles])('%s is up to date', ([path, generate]) => {
  expect(read(path), 'Run "npm run docs" and commit the result').toBe(generate());
});
