import { triggersOf } from '../triggers.js';

/** The metadata by which a package finds the methods that it calls. Other metadata, such as a role or a span, means no call. */
const METHOD_MARKS: ReadonlySet<string | undefined> = new Set([
  'method', // HTTP routes
  'websockets:message_mapping',
  'microservices:pattern',
  'graphql:resolver_type',
  'graphql:resolver_name',
  'graphql:resolve_reference',
  'SCHEDULER_TYPE', // @Cron and @Interval
  'EVENT_LISTENER_METADATA',
  'bull:module_queue_process',
  'bull:module_on_queue_event',
  'bullmq:queue_events_metadata',
  'bullmq:worker_events_metadata',
  'RABBIT_HANDLER',
]);

/** Metadata of a class, with the method that its package calls. */
const CLASS_MARKS: Readonly<Record<string, string>> = {
  'bullmq:processor_metadata': 'process',
  __commandHandler__: 'execute',
  __queryHandler__: 'execute',
  __eventsHandler__: 'handle',
};

/** The hooks of the start are missing: Nest calls them before the election, so they run only if the module starts them. */
const SHUTDOWN_HOOKS = ['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'];

/** Whether Nest, one of its packages or another decorator of this module calls the method. */
export function hasOtherCaller(prototype: object, key: string): boolean {
  const marks: readonly unknown[] = Reflect.getMetadataKeys(Reflect.get(prototype, key));
  return (
    marks.some((mark) => METHOD_MARKS.has(typeof mark === 'symbol' ? mark.description : String(mark))) ||
    Object.entries(CLASS_MARKS).some(
      ([mark, name]) => name === key && Reflect.hasMetadata(mark, prototype.constructor),
    ) ||
    SHUTDOWN_HOOKS.includes(key) ||
    triggersOf(prototype, key).some(({ decorator }) => decorator !== 'LeaderOnly')
  );
}

/** Whether it has `@Timeout` of @nestjs/schedule, whose one call comes whether or not the replica leads by then. */
export const isCalledOnce = (instance: object, key: string): boolean =>
  Reflect.hasMetadata('SCHEDULE_TIMEOUT_OPTIONS', Reflect.get(Object.getPrototypeOf(instance), key));
