/** What a watchdog's driver is asked and told by ioctl, for which Node has no call. Files are open `/dev/watchdog…`. */
import { callC, type Native } from './library.ts';

/** From <linux/watchdog.h>. */
const setTimeoutRequest = 0xc0045706;
const getTimeoutRequest = 0x80045707;
const getSupportRequest = 0x80285700;
/** Set in the first word of the answer: the countdown goes on when the device is closed without a word, as by a crash. */
const goesOnWhenClosed = 0x0100;

interface WatchdogControl {
  /** Drivers round, and some refuse. */
  readonly setCountdown: (file: number, seconds: number) => void;
  /** Undefined: the driver does not say. */
  readonly countdownS: (file: number) => number | undefined;
  /** The driver says that the countdown ends when the device is closed, as by a crash. */
  readonly stopsWhenClosed: (file: number) => boolean;
}

export const watchdogControl = (): Promise<Native<WatchdogControl>> =>
  callC((c) => {
    const ioctl = c.func('int ioctl(int, unsigned long, _Inout_ int *)');
    const ask = (file: number, request: number, value: Int32Array): boolean => {
      const result: unknown = ioctl(file, request, value);
      return result === 0;
    };
    return {
      setCountdown: (file, seconds) => void ask(file, setTimeoutRequest, new Int32Array([seconds])),
      countdownS: (file) => {
        const told = new Int32Array([0]);
        return ask(file, getTimeoutRequest, told) ? told[0] : undefined;
      },
      stopsWhenClosed: (file) => {
        const support = new Int32Array(10);
        return ask(file, getSupportRequest, support) && ((support[0] ?? 0) & goesOnWhenClosed) === 0;
      },
    };
  });
