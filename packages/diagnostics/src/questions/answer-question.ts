/**
 * Console queries that need the whole CIB and the policy engine. They run in a separate process, so that they do not
 * slow down the daemon.
 */
import type { LintFacts } from '@systole/admission/lint/lint';
import type { AgentForm, AgentNames, ConfigurationText, Draft, Why } from '@systole/api';
import { type AclUser, applyChange, type Change, type Cib, type Configuration, maskSecrets } from '@systole/cib';
import { defined, type ErrorCode, SystoleError } from '@systole/kernel';
import type { OperationStatus } from '@systole/language/edits/operation';
import { FENCING, fromConfiguration, kindWords } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { formatProblem, LanguageProblem, LanguageProblems } from '@systole/language/text/problem';
import { diffItems } from '../decision/diff.ts';
import type { Present } from '../decision/plan.ts';
import type { Prediction, StrandedServices } from '../decision/prediction.ts';
import { predict } from '../decision/stranded-services.ts';
import { why, type WhyQuestion } from '../decision/why.ts';
import { forecastOf } from '../outcome/forecast.ts';
import type { Forecast } from '../outcome/verdict.ts';
import { type AgentCatalog, agentForm, primitiveValues } from './agent-forms.ts';
import { type DraftPlan, planDraft } from './plan-draft.ts';

export type Question =
  | ({ readonly type: 'why' } & WhyQuestion)
  | {
      readonly type: 'plan';
      readonly draft: Draft;
      readonly facts: LintFacts;
      readonly status: OperationStatus;
      readonly earlier?: Configuration;
      /** Whether agents may be run to get their metadata. */
      readonly asksAgents: boolean;
      readonly reader?: AclUser;
      readonly mayWait?: boolean;
    }
  | { readonly type: 'agents'; readonly name: string | undefined }
  | { readonly type: 'difference'; readonly before: Configuration; readonly after: Configuration }
  | { readonly type: 'forecast'; readonly change: Change }
  | Prediction
  | { readonly type: 'print' };

interface Answers {
  readonly why: Why;
  readonly plan: DraftPlan;
  readonly agents: AgentNames | AgentForm;
  /** The diff, with secrets redacted. */
  readonly difference: string;
  readonly forecast: Forecast;
  readonly nodeLoss: StrandedServices;
  readonly settle: Cib;
  readonly print: ConfigurationText['items'];
}

export type AnswerTo<Query extends Question> = Answers[Query['type']];

/** The serializable result of a query, for passing between processes. */
export type QuestionOutcome<T = unknown> =
  | { readonly ok: true; readonly value: T }
  | {
      readonly ok: false;
      readonly code: ErrorCode;
      readonly message: string;
      readonly details?: Readonly<Record<string, unknown>>;
    };

export function answerQuestion<Query extends Question>(
  question: Query,
  cib: Cib,
  present: Present,
  agents: AgentCatalog,
): QuestionOutcome<AnswerTo<Query>> {
  try {
    return { ok: true, value: answer(question, cib, present, agents) as AnswerTo<Query> };
  } catch (error) {
    return refusal(error);
  }
}

function answer(question: Question, cib: Cib, present: Present, agents: AgentCatalog): Answers[Question['type']] {
  switch (question.type) {
    case 'why': {
      const found = why(cib, question, present);
      if (found.ok) return found.value;
      throw new SystoleError('notFound', found.error);
    }
    case 'plan': {
      const { draft, asksAgents, ...more } = question;
      return planDraft(draft, { cib, present, ...more, ...(asksAgents ? { agents } : {}) });
    }
    case 'agents':
      return question.name === undefined ? { names: agents.names() } : agentForm(agents, question.name);
    case 'difference': {
      const { before, after } = question;
      return diffItems(fromConfiguration(before), fromConfiguration(after));
    }
    case 'forecast': {
      const after = applyChange(cib, question.change);
      if (!after.ok) throw new SystoleError('conflict', 'the configuration has changed in the meantime');
      return forecastOf(cib, after.value, present);
    }
    case 'nodeLoss':
    case 'settle':
      return predict(question, cib, present);
    case 'print': {
      const items = fromConfiguration(maskSecrets(cib.configuration));
      return items.map((item) => {
        const values = primitiveValues(item);
        return {
          id: item.kind === 'fencing' ? FENCING : item.id,
          kind: kindWords[item.kind],
          text: printItems([item], items).trimEnd(),
          ...defined({ values }),
        };
      });
    }
  }
}

/** Converts an expected error to a failed outcome. Rethrows internal errors. */
function refusal(error: unknown): Extract<QuestionOutcome, { ok: false }> {
  if (error instanceof SystoleError)
    return { ok: false, code: error.code, message: error.message, details: error.details };
  const problems =
    error instanceof LanguageProblem ? [error] : error instanceof LanguageProblems ? error.problems : undefined;
  if (problems === undefined) throw error;
  return {
    ok: false,
    code: problems.every(({ code }) => code === 'notFound') ? 'notFound' : 'invalid',
    message: problems.map(({ message }) => message).join('; '),
    details: {
      problems: problems.map((problem) => ({
        message: problem.message,
        ...defined({ hint: problem.hint, place: problem.place }),
        text: formatProblem(problem),
      })),
    },
  };
}
