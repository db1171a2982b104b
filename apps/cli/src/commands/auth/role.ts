import { GRANT_PERMISSIONS, GRANT_RESOURCES, type Grant, type RoleInfo } from '@latchkey/contracts';
import type { Command } from 'commander';
import { usageError } from '../../cli-error.js';
import { globalOptions } from '../../client/global-options.js';
import { requestJson } from '../../client/http-client.js';
import { ServiceError } from '../../client/service-error.js';
import type { Output } from '../../output/output.js';
import { formatTable } from '../../output/table.js';
import { forceOption, requestAndPrint, type ForceFlag } from './auth-request.js';
import { asHeld, grantTexts, isKeyTree, shorthandGrants, SHORTHANDS } from './shorthands.js';

const PATH = '/v1/auth/roles';

type RoleList = { readonly roles: readonly RoleInfo[] };

export function addRoleCommands(program: Command, output: Output): void {
  const role = program
    .command('role')
    .summary('create roles and grant permissions')
    .description('Manages roles. Requires the admin permission.');
  role
    .command('create')
    .description('Creates a role that permits nothing yet.')
    .argument('<role>')
    .action(async (name: string, _flags: unknown, command: Command) => {
      await requestAndPrint(
        command,
        output,
        { method: 'POST', path: PATH, body: { name } },
        () => `created role ${name}`,
      );
    });
  addGrantChange(role, output, 'grant').description('Adds permissions to a role.');
  addGrantChange(role, output, 'revoke')
    .description('Removes permissions, named as they were granted.')
    .addOption(forceOption());
  role
    .command('list')
    .description('Lists the roles and their grants.')
    .action(async (_flags: unknown, command: Command) => {
      await requestAndPrint(command, output, { method: 'GET', path: PATH }, roleTable);
    });
  role
    .command('delete')
    .description('Deletes a role.')
    .argument('<role>')
    .addOption(forceOption())
    .action(async (name: string, { force }: ForceFlag, command: Command) => {
      await requestAndPrint(
        command,
        output,
        { method: 'DELETE', path: `${rolePath(name)}?force=${force}` },
        () => `deleted role ${name}`,
      );
    });
}

function addGrantChange(parent: Command, output: Output, verb: 'grant' | 'revoke'): Command {
  const command = parent.command(verb);
  const examples = [
    "all 'billing.'",
    'read,write config payments',
    'read key prices/',
    "lock lock 'orders/*'",
    'lock election scheduler',
    'job nightly-report',
    'partitions outbox',
    'once migrate',
    'admin',
  ];
  return command
    .argument('<role>')
    .argument(
      '<permissions>',
      `comma-separated: ${GRANT_PERMISSIONS.join(', ')}; or a shorthand: all <prefix>, job <name>, partitions <group>, once <name>`,
    )
    .argument('[resource]', GRANT_RESOURCES.join(', '))
    .argument('[name]', 'a key prefix, namespace, lock or election; a final * matches any ending')
    .addHelpText(
      'after',
      `\nExamples:\n${examples.map((each) => `  latchkey role ${verb} billing ${each}`).join('\n')}`,
    )
    .action(async (role: string, permissions: string, resource?: string, name?: string) => {
      const kind = SHORTHANDS.find((each) => each === permissions);
      const given =
        kind !== undefined
          ? shorthandGrants(kind, resource, name)
          : permissions.split(',').map((permission) => parseGrant(permission.trim(), resource, name));
      const isExact = kind !== undefined && given.some(isKeyTree);
      const grants = isExact && verb === 'revoke' ? asHeld(given, await grantsOf(role, command)) : given;
      const path = `${rolePath(role)}/${verb}${command.opts<ForceFlag>().force ? '?force=true' : ''}`;
      await requestAndPrint<RoleInfo>(command, output, { method: 'POST', path, body: { grants } }, (changed) =>
        roleTable({ roles: [changed] }),
      ).catch((error: unknown) => {
        // A node of Latchkey 1.0 refuses the resource as unknown.
        if (isExact && error instanceof ServiceError && /UPGRADE_REQUIRED|\.resource/.test(error.code + error.message))
          error.message += `; before cluster version 10, only a prefix can be granted, as in ${kind} '${resource}*'`;
        throw error;
      });
    });
}

async function grantsOf(role: string, command: Command): Promise<readonly Grant[]> {
  // The wire contract of the path.
  const { roles } = (await requestJson(globalOptions(command), { method: 'GET', path: PATH })) as RoleList;
  return roles.find(({ name }) => name === role)?.grants ?? [];
}

function parseGrant(text: string, resource: string | undefined, name: string | undefined): Grant {
  const permission = oneOf('permission', text, GRANT_PERMISSIONS);
  if (permission === 'admin') {
    if (resource !== undefined) throw usageError('admin applies to the whole cluster and takes no resource');
    return { permission };
  }
  if (resource === undefined || name === undefined)
    throw usageError(
      `${permission} needs a resource (${GRANT_RESOURCES.join(', ')}) and a name, as in "read config payments" or "lock lock orders"`,
    );
  return { permission, resource: oneOf('resource', resource, GRANT_RESOURCES), name };
}

function oneOf<Word extends string>(what: string, text: string, words: readonly Word[]): Word {
  const word = words.find((each) => each === text);
  if (word === undefined) throw usageError(`unknown ${what} "${text}"; use one of ${words.join(', ')}`);
  return word;
}

function rolePath(name: string): string {
  // A URL would drop these segments.
  if (/^\.{0,2}$/.test(name)) throw usageError(`"${name}" is not a role name`);
  return `${PATH}/${encodeURIComponent(name)}`;
}

function roleTable({ roles }: RoleList): string {
  const rows = roles.flatMap(({ name, grants }) =>
    (grants.length === 0 ? ['-'] : grantTexts(grants)).map((grant) => ({ name, grant })),
  );
  return formatTable(
    [
      { heading: 'ROLE', cell: ({ name }) => name },
      { heading: 'GRANT', cell: ({ grant }) => grant },
    ],
    rows,
  );
}
