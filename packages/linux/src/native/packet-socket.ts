/**
 * Link-layer sockets (AF_PACKET), which Node lacks. The kernel writes the
 * link-layer header, so the same code works on Ethernet, VLANs, bonds, bridges and InfiniBand.
 *
 * Closing a packet socket blocks for milliseconds. The sending socket therefore stays open, and listening sockets are
 * closed in Node's thread pool.
 */
import { close as closeAside } from 'node:fs';
import { callC, type Koffi, type Library } from './library.ts';
import { declareSocketCalls, packetsMax, socketFlags, socketLevel } from './socket-calls.ts';

/** From <sys/socket.h> and <linux/if_packet.h>. */
const packetFamily = 17;
const datagramSocket = 2 | socketFlags;
const attachFilter = 26;
const doNotWait = 0x40;

const packetBytesMax = 2048;

/** One classic BPF instruction: opcode, jump offsets if true and if false, and operand. */
export type FilterStep = readonly [code: number, ifTrue: number, ifFalse: number, operand: number];

export interface PacketSockets {
  /** @throws Error with the system's error code. */
  readonly send: (packet: Uint8Array, to: { interface: number; protocol: number; hardware: Uint8Array }) => void;
  /**
   * Receives the packets of one protocol on one interface that pass the filter. @throws Error with the system's error
   * code.
   */
  readonly listen: (on: { interface: number; protocol: number }, filter: readonly FilterStep[]) => PacketListener;
}

interface PacketListener {
  /** Returns the packets that have arrived since the last call. */
  readonly receive: () => readonly Uint8Array[];
  readonly close: () => void;
}

/** A `sockaddr_ll`. */
function linkAddress(interfaceIndex: number, protocol: number, hardware: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(Math.max(20, 12 + hardware.length));
  const view = new DataView(bytes.buffer);
  view.setUint16(0, packetFamily, true);
  view.setUint16(2, protocol);
  view.setUint32(4, interfaceIndex, true);
  bytes[11] = hardware.length;
  bytes.set(hardware, 12);
  return bytes;
}

export const packetSockets = (): Promise<PacketSockets> => callC(declareSockets);

function declareSockets(c: Library, koffi: Koffi): PacketSockets {
  const { socket, bind, setOption, sendTo, receive, must } = declareSocketCalls(c, koffi);
  const open = (): number => must(socket(packetFamily, datagramSocket, 0), 'cannot open a packet socket');

  // Without CAP_NET_RAW, as in the sandbox, only the use of a socket is an error.
  let sender = socket(packetFamily, datagramSocket, 0);
  return {
    send: (packet, to) => {
      if (sender < 0) sender = open();
      const address = linkAddress(to.interface, to.protocol, to.hardware);
      must(sendTo(sender, packet, packet.length, 0, address, address.length), 'cannot send a packet');
    },
    listen: (on, filter) => {
      const fd = open();
      const close = (): void => closeAside(fd, () => undefined);
      try {
        const steps = new DataView(new ArrayBuffer(8 * filter.length));
        for (const [index, [code, ifTrue, ifFalse, operand]] of filter.entries()) {
          steps.setUint16(8 * index, code, true);
          steps.setUint8(8 * index + 2, ifTrue);
          steps.setUint8(8 * index + 3, ifFalse);
          steps.setUint32(8 * index + 4, operand, true);
        }
        const program = new DataView(new ArrayBuffer(16));
        program.setUint16(0, filter.length, true);
        program.setBigUint64(8, koffi.address(new Uint8Array(steps.buffer)), true);
        must(
          setOption(fd, socketLevel, attachFilter, new Uint8Array(program.buffer), 16),
          'cannot attach a packet filter',
        );
        const address = linkAddress(on.interface, on.protocol, new Uint8Array());
        must(bind(fd, address, address.length), 'cannot bind the packet socket');
      } catch (error) {
        close();
        throw error;
      }
      const room = new Uint8Array(packetBytesMax);
      return {
        receive: () => {
          const packets: Uint8Array[] = [];
          while (packets.length < packetsMax) {
            const length = receive(fd, room, room.length, doNotWait);
            if (length < 0) break;
            packets.push(room.slice(0, length));
          }
          return packets;
        },
        close,
      };
    },
  };
}
