import { isDeepStrictEqual } from 'node:util';
import { isWithin, reads, viewOf, type Fleet, type Stack } from '../../effects/fleet.js';
import { changesOf, type Step } from './write-order.js';

/** `namespaces` are those whose steps change what the service sees. */
export type MixedView = { readonly service: string; readonly namespaces: readonly string[] };

/** The live objects that would see, between two steps, neither the old settings nor the new ones. */
export const mixedViews = (fleet: Fleet, steps: readonly Step[]): readonly MixedView[] =>
  fleet.stacks.flatMap((stack) => ofStack(fleet, stack, steps));

/** A secret that is overwritten has the same mask before and after, so this gives it another value. */
const withDistinctSecrets = (step: Step): Step => ({
  ...step,
  changes: step.changes.map((each) => (each.secret && !each.storedPlain ? { ...each, after: [each.after] } : each)),
});

function ofStack(fleet: Fleet, { namespaces, readers }: Stack, all: readonly Step[]): readonly MixedView[] {
  const steps = all.filter(({ namespace }) => namespaces.includes(namespace)).map(withDistinctSecrets);
  if (steps.length < 2) return [];
  const views = [...steps.keys(), steps.length].map((end) => viewOf(fleet, namespaces, changesOf(steps.slice(0, end))));
  const keys = steps.flatMap(({ changes }) => changes.map(({ key }) => key));
  return [...Map.groupBy(readers, ({ path }) => path)].flatMap(([path, alike]) => {
    // Of a key above its path, a reader gets only one field.
    const places = keys
      .filter((key) => reads({ path }, key))
      .map((key) => (isWithin(key, path) ? key : path.replace(/\/$/, '')));
    const states = views.map((view) => places.map((place) => view.valueAt(place)));
    if (states.every((state) => [states[0], states.at(-1)].some((end) => isDeepStrictEqual(state, end)))) return [];
    const seen = steps.filter((_, at) => !isDeepStrictEqual(states[at], states[at + 1]));
    return alike.map(({ name }) => ({ service: name, namespaces: seen.map(({ namespace }) => namespace) }));
  });
}
