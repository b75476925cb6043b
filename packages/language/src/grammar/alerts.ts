/** The `alert` statement. */
import { type Alert, alertMeta, type AlertRecipient } from '@systole/cib';
import type { Item } from '../model/items.ts';
import { bareName, pair, section } from './attributes.ts';
import { fileNames, optionsOf } from './candidates.ts';
import { compact, merged } from '../model/compact.ts';
import { after, choice, clauses, map, repeated, sequence, terminal } from './syntax.ts';
import { anyWord, keyword, keywords, newId, optionalDescription } from './terminals.ts';

const bareAttribute = bareName(['meta', 'select', 'to']);

const sections = {
  parameters: section('attributes', pair(), bareAttribute),
  meta: section('meta', pair(optionsOf(alertMeta)), bareAttribute),
};

type Selection = NonNullable<Alert['select']>;

/** Without a brace, `attributes` begins the alert's parameters instead. */
const watchedAttributes = sequence(
  terminal({ label: 'attributes { NAME … }', words: ['attributes'] }, (text, input) =>
    text.toLowerCase() === 'attributes' && input.peek(1) === '{' ? text : undefined,
  ),
  after(
    keyword('{'),
    repeated(terminal({ label: 'a node attribute' }, (name) => (name === '}' ? undefined : { name }))),
  ),
  keyword('}'),
);

const eventKind = choice<Partial<Selection>>(
  map(keywords('nodes', 'fencing', 'resources'), (kind) => ({ [kind]: true })),
  map(watchedAttributes, ([, attributes]) => ({ attributes })),
);

const selection = map(repeated(eventKind, 1), (kinds) =>
  merged<Selection>({ nodes: false, fencing: false, resources: false }, kinds),
);

const recipient = map(
  sequence(
    terminal({ label: 'a recipient' }, (text) => (text === '}' ? undefined : text)),
    optionalDescription,
    clauses(sections),
  ),
  ([value, description, { meta, parameters }]) => ({ value, description, meta, parameters }),
);

/** The sections after the closing brace belong to the alert again. */
const bracedRecipient = map(
  sequence(keyword('{', {}), recipient, keyword('}', { label: '} to close the recipient', words: ['}'] })),
  ([, inside]) => inside,
);

export const alert = map(
  sequence(
    newId('alert'),
    anyWord({ label: 'the path of the program to run', candidates: fileNames }),
    optionalDescription,
    clauses({
      ...sections,
      selections: after(keyword('select'), selection),
      to: after(keyword('to'), choice(bracedRecipient, recipient)),
    }),
  ),
  ([id, path, description, { meta, parameters, selections, to }]): Item => {
    const recipients = to.map((each, index) =>
      compact<AlertRecipient>({ id: `${id}-recipient-${index + 1}`, ...each }),
    );
    return {
      kind: 'alert',
      id,
      value: compact<Alert>({ id, path, description, select: selections.at(-1), meta, parameters, recipients }),
    };
  },
);
