/**
 * The scenarios on which both policy engines are compared: the current state, the loss of each node, and each node in
 * standby.
 */
import { type Cib, type Configuration, policyInput } from '@systole/cib';
import { inject, schedule } from '@systole/pe';
import { withMaintenance } from './adoption.ts';
import { type PlannedAction, actionsOfTransition } from './planned-actions.ts';
import { explainResource } from '@systole/diagnostics/decision/explain';

export type Question = { readonly type: 'now' } | { readonly type: 'lost' | 'standby'; readonly node: string };

export const questionText = (question: Question): string => {
  switch (question.type) {
    case 'now':
      return 'when maintenance ends';
    case 'lost':
      return `when ${question.node} is lost`;
    case 'standby':
      return `when ${question.node} is put in standby`;
  }
};

/** Only online members get loss and standby scenarios. */
export function questionsFor({ configuration, status }: Cib): readonly Question[] {
  const online = new Set(
    status.nodes.filter(({ inCluster }) => !/^(?:false|0)?$/.test(inCluster ?? '')).map(({ id }) => id),
  );
  const nodes = configuration.nodes.filter(({ id, type = 'member' }) => type === 'member' && online.has(id));
  return [
    { type: 'now' },
    ...nodes.map(({ name }) => ({ type: 'lost' as const, node: name })),
    ...nodes.map(({ name }) => ({ type: 'standby' as const, node: name })),
  ];
}

const inStandby = (configuration: Configuration, name: string): Configuration => ({
  ...configuration,
  nodes: configuration.nodes.map((node) => {
    if (node.name !== name) return node;
    const others = node.attributes.map((set) => ({ ...set, pairs: set.pairs.filter((one) => one.name !== 'standby') }));
    const id = `takeover-standby-${node.id}`;
    return { ...node, attributes: [{ id, pairs: [{ id: `${id}-on`, name: 'standby', value: 'on' }] }, ...others] };
  }),
});

export interface Plan {
  readonly actions: readonly PlannedAction[];
  /** Explains a resource's placement, or why a node is fenced. */
  readonly why: (subject: string) => string | undefined;
}

/** Runs Systole's policy engine on a scenario. `now` is Unix time in milliseconds. */
export function planOf(cib: Cib, question: Question, now: number, timeZone: string): Plan {
  const awake = withMaintenance(cib.configuration, false);
  const configuration = question.type === 'standby' ? inStandby(awake, question.node) : awake;
  const asked = inject(
    { ...cib, configuration },
    question.type === 'lost' ? { nodesFailed: [question.node] } : {},
    now,
  );
  if (!asked.ok) throw new Error(asked.error.join('; '));
  const decision = schedule(policyInput(asked.value, 'recorded'), { now, timeZone });
  return {
    actions: actionsOfTransition(decision.transition),
    why: (subject) => {
      const fencing = decision.transition.actions.find(({ kind, node }) => kind === 'fence' && node === subject);
      const sentences = explainResource(decision, subject).map(({ sentence }) => sentence);
      return fencing?.reason ?? sentences.find((sentence) => sentence !== '');
    },
  };
}
