/**
 * Validates the reports that the arbiter receives. It is separate from `messages.ts`, which the members' messaging thread
 * loads, so that the thread does not need the schema libraries.
 */
import { Ajv } from 'ajv';
import { type TProperties, type TSchema, Type } from 'typebox';
import { totalVotes } from '../voters/voter-set.ts';
import { parseFields } from '../voters/json-fields.ts';
import { type ArbiterReport, BYTES_MAX, NODE_ID_MAX, NODES_MAX } from './messages.ts';

/** Unknown fields are removed and not rejected, because a newer member may add some. */
const ajv = new Ajv({ removeAdditional: true });
const object = (fields: TProperties): TSchema => Type.Object(fields, { additionalProperties: false });

const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const node = Type.Integer({ minimum: 1, maximum: NODE_ID_MAX });
const nodes = Type.Array(node, { maxItems: NODES_MAX, uniqueItems: true });
const voter = object({ node, votes: Type.Integer({ minimum: 0, maximum: 255 }) });

const schema = object({
  node,
  number: count,
  view: object({ number: count, hash: count }),
  members: nodes,
  active: Type.Boolean(),
  base: object({
    generation: count,
    revision: count,
    voters: Type.Array(voter, { maxItems: NODES_MAX }),
    deviceVotes: count,
  }),
  lineage: count,
  heuristics: Type.Enum(['pass', 'fail', 'none']),
  algorithm: Type.Enum(['ffsplit', 'lastManStanding']),
  tieBreaker: Type.Union([Type.Enum(['lowest', 'highest']), nodes]),
  keepsLineage: Type.Boolean(),
  storedOn: Type.Optional(nodes),
  acknowledgesAlone: Type.Optional(Type.Literal(true)),
  goesOnWithout: Type.Optional(Type.Literal(true)),
});

/** Returns undefined unless the input is a complete and consistent report. */
export function decodeReport(bytes: Uint8Array): ArbiterReport | undefined {
  const report: unknown = parseFields(bytes, BYTES_MAX);
  return ajv.validate<ArbiterReport>(schema, report) && isConsistent(report) ? report : undefined;
}

const isConsistent = ({ node, members, storedOn = [], base }: ArbiterReport): boolean =>
  [node, ...storedOn].every((one) => members.includes(one)) &&
  base.voters.every((one, index) => one.node > (base.voters[index - 1]?.node ?? 0)) &&
  totalVotes(base) > 0;
