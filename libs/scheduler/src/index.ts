export { eventLoopScheduler, schedulerOf } from './event-loop.js';
export { Fifo } from './fifo.js';
export { andThen, Scheduler, SHARE_MS, SOCKET_BYTES_PER_TURN, TURN_MS, type TurnClock } from './scheduler.js';
export {
  atOnce,
  compareText,
  eachInSteps,
  mapInSteps,
  MESSAGE_WORK,
  oneStep,
  sortInSteps,
  WORK_PER_STEP,
  type Steps,
} from './steps/index.js';
