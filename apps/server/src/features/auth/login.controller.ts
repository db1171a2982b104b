import { Controller, Get, Header, Inject, Post, Req, Res } from '@nestjs/common';
import { ApiExcludeEndpoint, ApiTags } from '@nestjs/swagger';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Login, LoginOptions } from '@latchkey/contracts';
import { ANONYMOUS, wireError, type NodeService } from '@latchkey/node-service';
import { ApiRoute } from '../../api/routes/api-route.js';
import { NODE_SERVICE } from '../../injection-tokens.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import type { Trust } from '../../settings/trust/trust.js';
import { JsonBody } from '../../api/routes/route-parameters.js';
import { BrowserLoginBody, LoginBody } from './auth.dto.js';
import { Public } from '../../admission/auth.guard.js';

const COOKIE = 'latchkey-sign-in';
const COOKIE_SECONDS = 900;

/** Without a `Path`, the cookie belongs to these routes, under whichever prefix a proxy serves them. */
const cookieOf = (value: string, pageUrl: string): string =>
  `${COOKIE}=${value}; Max-Age=${value === '' ? 0 : COOKIE_SECONDS}; HttpOnly; SameSite=Strict${pageUrl.startsWith('https:') ? '; Secure' : ''}`;

@ApiTags('Access')
@Controller('v1/auth/login')
export class LoginController {
  constructor(
    @Inject(SETTINGS) private readonly settings: NodeSettings,
    @Inject(NODE_SERVICE) private readonly service: NodeService,
  ) {}

  @Get()
  @Public()
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'getLoginOptions', summary: 'Show the ways to sign in', response: 'GetLoginOptionsResponse' })
  options(): LoginOptions {
    const rules = this.settings.trust?.rules ?? [];
    const audiences = [...new Set(rules.map(({ audience }) => audience))];
    return { audiences, dashboard: rules.some(({ dashboard }) => dashboard !== null) };
  }

  @Post()
  @Public()
  @Header('cache-control', 'no-store')
  @ApiRoute({
    id: 'login',
    summary: 'Exchange a JWT for a token, or extend that token',
    description: "A rule of the node's trust file must admit the JWT. A refusal names the check in `details.check`.",
    response: 'Login',
    errors: ['UNAUTHENTICATED', 'TOO_MANY', 'UPGRADE_REQUIRED'],
  })
  async login(@JsonBody() { jwt, token }: LoginBody): Promise<Login> {
    const trust = await this.trust();
    const extended = token ?? undefined;
    return this.service.logins.login(await trust.admit(jwt.trim(), extended), extended);
  }

  @Post('begin')
  @Public()
  @Header('cache-control', 'no-store')
  @ApiExcludeEndpoint()
  async begin(
    @JsonBody() { pageUrl }: BrowserLoginBody,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<{ url: string }> {
    const trust = await this.trust();
    const { beginFlow } = await import('../../settings/trust/browser-flow.js');
    const { url, secrets } = await beginFlow(trust, pageUrl);
    void reply.header('set-cookie', cookieOf(secrets, pageUrl));
    return { url };
  }

  @Post('finish')
  @Public()
  @Header('cache-control', 'no-store')
  @ApiExcludeEndpoint()
  async finish(
    @JsonBody() { pageUrl }: BrowserLoginBody,
    @Req() { headers }: FastifyRequest,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<Login> {
    const trust = await this.trust();
    const { finishFlow } = await import('../../settings/trust/browser-flow.js');
    const [, secrets = ''] = new RegExp(`(?:^|; *)${COOKIE}=([\\w.-]*)`).exec(headers.cookie ?? '') ?? [];
    void reply.header('set-cookie', cookieOf('', pageUrl));
    return this.service.logins.login(await finishFlow(trust, pageUrl, secrets));
  }

  private async trust(): Promise<Trust> {
    const { trust } = this.settings;
    if (trust !== undefined) return trust;
    const { enabled } = await this.service.access.describe(ANONYMOUS);
    const message = `sign-in refused: this node has no LATCHKEY_TRUST_FILE${enabled ? '' : '; authentication is off, so no token is needed'}`;
    throw wireError('UNAUTHENTICATED', message, { check: enabled ? 'rules' : 'authOff' });
  }
}
