/** Sends a test notification to every recipient, regardless of its event selection, and replies with the results. */
import type { AlertTestRow } from '@systole/api';
import type { Answer } from '@systole/crm';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import type { AlertsContext } from './context.ts';
import { problemOf } from './delivery-problem.ts';
import { agentProgram, messageProgram } from './recipient-program.ts';
import { allRecipients, isBuiltIn, type Recipient, shownAddress } from './recipients.ts';

interface AlertTest {
  readonly requestId: string;
  readonly rows: (AlertTestRow | undefined)[];
}

interface Running {
  readonly test: AlertTest;
  readonly index: number;
  readonly recipient: Recipient;
}

/** Maximum number of concurrent test deliveries. */
const runningMax = 100;

export class AlertTests {
  readonly #context: AlertsContext;
  readonly #running = new Map<string, Running>();
  #count = 0;

  constructor(context: AlertsContext) {
    this.#context = context;
  }

  begin(requestId: string, alert: string | undefined): void {
    const { options } = this.#context;
    const { cib, timeZone, wallClock } = options;
    const { configuration } = cib();
    const now = wallClock();
    if (alert !== undefined && !configuration.alerts.some(({ id }) => id === alert)) {
      this.#answer(requestId, { ok: false, code: 'notFound', message: `alert "${alert}" does not exist` });
      return;
    }
    const recipients = allRecipients(configuration, { at: now, timeZone }).filter(
      (recipient) => alert === undefined || recipient.alert === alert,
    );
    if (this.#running.size + recipients.length > runningMax) {
      this.#answer(requestId, {
        ok: false,
        code: 'refused',
        message: 'too many alert tests are in progress: try again later',
      });
      return;
    }
    const test: AlertTest = { requestId, rows: recipients.map(() => undefined) };
    for (const [index, recipient] of recipients.entries()) {
      this.#count += 1;
      const id = `alert-trial/${this.#count}/${recipient.alert}`;
      this.#running.set(id, { test, index, recipient });
      this.#context.emit(this.#program(id, recipient));
    }
    this.#answerIfDone(test);
  }

  #program(id: string, recipient: Recipient): StartProcess {
    const { options } = this.#context;
    const { self, clusterName, wallClock } = options;
    if (isBuiltIn(recipient)) {
      const text = `This is a test of alert ${recipient.alert} from ${self}. No action is required.`;
      const subject = `${clusterName}: test of alert ${recipient.alert}`;
      const message = { format: 'systole-alert/1', cluster: clusterName, node: self, subject, text } as const;
      return messageProgram(id, recipient, { ...message, events: [], omitted: 0 }, options);
    }
    const event = { kind: 'node', id, node: self, state: 'member', at: wallClock() } as const;
    const program = agentProgram(id, recipient, { event, sequence: 0 }, options);
    return { ...program, environment: { ...program.environment, SYSTOLE_alert_test: '1' } };
  }

  ended(ended: ProcessEnded): void {
    const running = this.#running.get(ended.id);
    if (running === undefined) return;
    this.#running.delete(ended.id);
    const { test, index, recipient } = running;
    const problem = problemOf(ended, recipient.timeoutMs);
    test.rows[index] = {
      alert: recipient.alert,
      recipient: shownAddress(recipient.to),
      isOk: problem === undefined,
      durationMs: ended.durationMs,
      ...(problem === undefined ? {} : { problem }),
    };
    this.#answerIfDone(test);
  }

  #answerIfDone({ requestId, rows }: AlertTest): void {
    if (rows.every((row) => row !== undefined)) this.#answer(requestId, { ok: true, value: { recipients: rows } });
  }

  #answer(requestId: string, answer: Answer): void {
    this.#context.emit({ type: 'answer', requestId, answer });
  }
}
