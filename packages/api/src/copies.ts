/** The schema of a request for the record of which copies of a database or a volume are current. */
import { copyRequests, copyStates } from '@systole/cib';
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

/** The nodes of a cluster, including remote ones, or the details of one agent. */
const entriesMax = 256;

const wordsOf = <const Word extends string>(words: readonly Word[]) =>
  Type.Record(Type.String(), Type.Unsafe<Word>({ type: 'string', enum: words }), { maxProperties: entriesMax });

const record = strictObject({
  copies: wordsOf(copyStates),
  requests: wordsOf(copyRequests),
  details: Type.Record(Type.String(), Type.String({ pattern: '^\\S*$', maxLength: 4096 }), {
    maxProperties: entriesMax,
    propertyNames: { pattern: '^[\\w-]+$' },
  }),
});

export const copiesSchema = strictObject({
  resource: Type.String({ minLength: 1, maxLength: 1024 }),
  replace: Type.Optional(strictObject({ expected: record, record })),
});
