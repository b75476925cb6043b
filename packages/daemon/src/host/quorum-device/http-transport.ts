/** The transport to an HTTP witness. `@systole/quorum` makes the decisions, and `http-client.ts` makes the requests. */
import { type DeviceOptions, HttpWitness } from '@systole/quorum';
import type { NodeId } from '@systole/kernel';
import { systemClock } from '@systole/linux/system/clock';
import type { HttpAnswer, HttpRequest } from '@systole/node';
import type { QuorumDeviceEvents } from './device-transport.ts';
import { withHedging } from './hedged-requests.ts';
import { type HttpWitnessAddress, HttpWitnessClient } from './http-client.ts';
import { WitnessTransport } from './witness-transport.ts';

export interface HttpWitnessTransportOptions extends HttpWitnessAddress {
  readonly cluster: string;
  readonly self: NodeId;
  readonly device: DeviceOptions;
}

export class HttpWitnessTransport extends WitnessTransport<HttpRequest, HttpAnswer> {
  readonly #request: (request: HttpRequest) => Promise<HttpAnswer>;

  constructor(options: HttpWitnessTransportOptions, incarnation: number, events: QuorumDeviceEvents) {
    const { cluster, self, device } = options;
    super(new HttpWitness({ cluster, self, incarnation, device }), events);
    const client = new HttpWitnessClient(options);
    this.#request = withHedging(
      (request) => client.request(request),
      () => systemClock.now(),
    );
  }

  protected override ask(request: HttpRequest): void {
    void this.#request(request).then((answer) => this.answered(answer));
  }
}
