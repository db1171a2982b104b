import { Controller, Delete, Get, Header, Inject, Post } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import { type MembersResult, type TransferResult } from '@latchkey/contracts';
import { Administration, wireError, type Principal } from '@latchkey/node-service';
import { nodeId, type NodeId } from '@latchkey/raft';
import { Caller } from '../../admission/auth.guard.js';
import { ApiRoute } from '../../api/routes/api-route.js';
import { peerUrlOfText } from '../../settings/list-settings.js';
import { IdParam } from '../../api/routes/parameters.js';
import { JsonBody } from '../../api/routes/route-parameters.js';
import {
  AddMemberBody,
  EMPTY_IF_ABSENT,
  NODE_ID,
  NODE_ID_RULE,
  PEER_URL_RULE,
  TransferLeadershipBody,
} from './cluster.dto.js';

/** Lists and changes the cluster's members and its leader. A change of members responds with the new list. */
@ApiTags('Cluster')
@Controller('v1')
export class MembersController {
  constructor(@Inject(Administration) private readonly administration: Administration) {}

  @Get('members')
  @Header('cache-control', 'no-store')
  @ApiRoute({ id: 'listMembers', summary: 'List members', response: 'Members' })
  async list(@Caller() principal: Principal): Promise<MembersResult> {
    return this.administration.members(principal);
  }

  /** Adds a member as a learner. It receives the log but has no vote, so a wrong address does no harm. */
  @Post('members')
  @ApiRoute({ id: 'addMember', summary: 'Add a learner', response: 'Members' })
  async add(@Caller() principal: Principal, @JsonBody() { id, peerUrl }: AddMemberBody): Promise<MembersResult> {
    const url = peerUrlOfText(peerUrl);
    if (url === null) throw wireError('INVALID_ARGUMENT', `peerUrl: ${PEER_URL_RULE}`, { field: 'peerUrl' });
    return this.administration.addMember(nodeId(id), url, principal);
  }

  @Post('members/:id/promote')
  @ApiRoute({ id: 'promoteMember', summary: 'Make a learner a voter', response: 'Members', errors: ['NOT_FOUND'] })
  async promote(@Caller() principal: Principal, @IdParam() id: string): Promise<MembersResult> {
    return this.administration.promoteMember(nodeOfPath(id), principal);
  }

  /** Removes a voter or a learner, or the leader itself. */
  @Delete('members/:id')
  @ApiRoute({ id: 'removeMember', summary: 'Remove a member', response: 'Members', errors: ['NOT_FOUND'] })
  async remove(@Caller() principal: Principal, @IdParam() id: string): Promise<MembersResult> {
    return this.administration.removeMember(nodeOfPath(id), principal);
  }

  @Post('leadership/transfer')
  @ApiRoute({ id: 'transferLeadership', summary: 'Transfer leadership', response: 'TransferLeadershipResponse' })
  async transfer(
    @Caller() principal: Principal,
    @JsonBody(EMPTY_IF_ABSENT) { to }: TransferLeadershipBody,
  ): Promise<TransferResult> {
    return this.administration.transferLeadership(to === undefined ? null : nodeId(to), principal);
  }
}

function nodeOfPath(id: string): NodeId {
  if (NODE_ID.test(id)) return nodeId(id);
  throw wireError('INVALID_ARGUMENT', `id: ${NODE_ID_RULE}`, { field: 'id' });
}
