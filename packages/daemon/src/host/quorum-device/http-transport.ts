/** The transport to an HTTP witness. `@systole/quorum` makes the decisions, and `http-client.ts` makes the requests. */
import { type DeviceOptions, HttpWitness } from '@systole/quorum';
import type { NodeId } from '@systole/kernel';
import type { HttpAnswer, HttpRequest } from '@systole/node';
import type { QuorumDeviceEvents } from './device-transport.ts';
import { type HttpWitnessAddress, HttpWitnessClient } from './http-client.ts';
import { WitnessTransport } from './witness-transport.ts';

export interface HttpWitnessTransportOptions extends HttpWitnessAddress {
  readonly cluster: string;
  readonly self: NodeId;
  readonly device: DeviceOptions;
}

export class HttpWitnessTransport extends WitnessTransport<HttpRequest, HttpAnswer> {
  readonly #client: HttpWitnessClient;

  constructor(options: HttpWitnessTransportOptions, incarnation: number, events: QuorumDeviceEvents) {
    const { cluster, self, device } = options;
    super(new HttpWitness({ cluster, self, incarnation, device }), events);
    this.#client = new HttpWitnessClient(options);
  }

  protected override ask(request: HttpRequest): void {
    void this.#client.request(request).then((answer) => this.answered(answer));
  }
}
