import { expect, it } from 'vitest';
import { InvalidArgumentError } from '../../index.js';
import { Locked } from './locked.decorator.js';
import { compileName } from './name-template.js';

const fill = (template: string, ...args: unknown[]): string => compileName(template, 'Orders.pay')(args);

it('fills positions and their properties, and leaves a colon inside a word alone', () => {
  expect(fill('x:id/:0/:1.order.id/y::2.0/{id}', 0, { order: { id: 9n } }, ['a'])).toBe('x:id/0/9/y:a/{id}');
});

it.each([undefined, null, '', NaN, {}])('refuses %o in a name', (id) => {
  expect(() => fill('orders/:0', id)).toThrow('Orders.pay: :0 must be a number or a non-empty string');
});

it.each([['orders/:id'], [':order.id'], ['orders::id'], ['a/:0/:1st'], ['orders/:$é'], [['a/:0', 'b/:id']]])(
  'refuses the name of a parameter where the method is declared: %j',
  (name) => {
    const declare = () => {
      class Orders {
        @Locked(name) async pay(_id: string) {}
      }
      return Orders;
    };
    expect(declare).toThrow(InvalidArgumentError);
    expect(declare).toThrow('Pass a function');
  },
);
