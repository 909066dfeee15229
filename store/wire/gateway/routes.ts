/** Maps paths of the JSON gateway to gRPC methods. Source: the http options of rpc.proto. */

export interface Route {
  /** `/package.Service/Method` */
  readonly method: string;
  readonly request: string;
  readonly response: string;
  /** True if the body may hold several requests, one JSON object after the other. */
  readonly takesMany: boolean;
  /** True if the response has one line of JSON per message. */
  readonly sendsMany: boolean;
}

/** Path below /v3/, method, types of request and response; `*` = any number of them. */
const ROUTES = `
kv/range etcdserverpb.KV/Range RangeRequest RangeResponse
kv/put etcdserverpb.KV/Put PutRequest PutResponse
kv/deleterange etcdserverpb.KV/DeleteRange DeleteRangeRequest DeleteRangeResponse
kv/txn etcdserverpb.KV/Txn TxnRequest TxnResponse
kv/compaction etcdserverpb.KV/Compact CompactionRequest HeaderOnly
watch etcdserverpb.Watch/Watch WatchRequest* WatchResponse*
lease/grant etcdserverpb.Lease/LeaseGrant LeaseGrantRequest LeaseGrantResponse
lease/revoke etcdserverpb.Lease/LeaseRevoke LeaseRevokeRequest HeaderOnly
kv/lease/revoke etcdserverpb.Lease/LeaseRevoke LeaseRevokeRequest HeaderOnly
lease/keepalive etcdserverpb.Lease/LeaseKeepAlive LeaseKeepAliveRequest* LeaseKeepAliveResponse*
lease/timetolive etcdserverpb.Lease/LeaseTimeToLive LeaseTimeToLiveRequest LeaseTimeToLiveResponse
kv/lease/timetolive etcdserverpb.Lease/LeaseTimeToLive LeaseTimeToLiveRequest LeaseTimeToLiveResponse
lease/leases etcdserverpb.Lease/LeaseLeases Empty LeaseLeasesResponse
kv/lease/leases etcdserverpb.Lease/LeaseLeases Empty LeaseLeasesResponse
cluster/member/add etcdserverpb.Cluster/MemberAdd MemberAddRequest MemberAddResponse
cluster/member/remove etcdserverpb.Cluster/MemberRemove MemberRemoveRequest MemberRemoveResponse
cluster/member/update etcdserverpb.Cluster/MemberUpdate MemberUpdateRequest MemberUpdateResponse
cluster/member/list etcdserverpb.Cluster/MemberList MemberListRequest MemberListResponse
cluster/member/promote etcdserverpb.Cluster/MemberPromote MemberPromoteRequest MemberPromoteResponse
maintenance/alarm etcdserverpb.Maintenance/Alarm AlarmRequest AlarmResponse
maintenance/status etcdserverpb.Maintenance/Status Empty StatusResponse
maintenance/defragment etcdserverpb.Maintenance/Defragment Empty HeaderOnly
maintenance/hash etcdserverpb.Maintenance/Hash Empty HashResponse
maintenance/hashkv etcdserverpb.Maintenance/HashKV HashKVRequest HashKVResponse
maintenance/snapshot etcdserverpb.Maintenance/Snapshot Empty SnapshotResponse*
maintenance/transfer-leadership etcdserverpb.Maintenance/MoveLeader MoveLeaderRequest HeaderOnly
maintenance/downgrade etcdserverpb.Maintenance/Downgrade DowngradeRequest DowngradeResponse
auth/enable etcdserverpb.Auth/AuthEnable Empty HeaderOnly
auth/disable etcdserverpb.Auth/AuthDisable Empty HeaderOnly
auth/status etcdserverpb.Auth/AuthStatus Empty AuthStatusResponse
auth/authenticate etcdserverpb.Auth/Authenticate AuthenticateRequest AuthenticateResponse
auth/user/add etcdserverpb.Auth/UserAdd AuthUserAddRequest HeaderOnly
auth/user/get etcdserverpb.Auth/UserGet AuthUserGetRequest AuthUserGetResponse
auth/user/list etcdserverpb.Auth/UserList Empty AuthUserListResponse
auth/user/delete etcdserverpb.Auth/UserDelete AuthUserDeleteRequest HeaderOnly
auth/user/changepw etcdserverpb.Auth/UserChangePassword AuthUserChangePasswordRequest HeaderOnly
auth/user/grant etcdserverpb.Auth/UserGrantRole AuthUserGrantRoleRequest HeaderOnly
auth/user/revoke etcdserverpb.Auth/UserRevokeRole AuthUserRevokeRoleRequest HeaderOnly
auth/role/add etcdserverpb.Auth/RoleAdd AuthRoleAddRequest HeaderOnly
auth/role/get etcdserverpb.Auth/RoleGet AuthRoleGetRequest AuthRoleGetResponse
auth/role/list etcdserverpb.Auth/RoleList Empty AuthRoleListResponse
auth/role/delete etcdserverpb.Auth/RoleDelete AuthRoleDeleteRequest HeaderOnly
auth/role/grant etcdserverpb.Auth/RoleGrantPermission AuthRoleGrantPermissionRequest HeaderOnly
auth/role/revoke etcdserverpb.Auth/RoleRevokePermission AuthRoleRevokePermissionRequest HeaderOnly
lock/lock v3lockpb.Lock/Lock LockRequest LockResponse
lock/unlock v3lockpb.Lock/Unlock UnlockRequest HeaderOnly
election/campaign v3electionpb.Election/Campaign CampaignRequest CampaignResponse
election/proclaim v3electionpb.Election/Proclaim ProclaimRequest HeaderOnly
election/leader v3electionpb.Election/Leader LeaderRequest LeaderResponse
election/observe v3electionpb.Election/Observe LeaderRequest LeaderResponse*
election/resign v3electionpb.Election/Resign ResignRequest HeaderOnly
`;

const routes = new Map<string, Route>();

/** @param path such as /v3/kv/range; /v3beta/ is an older name of /v3/ */
export function findRoute(path: string): Route | undefined {
  if (routes.size === 0) {
    for (const line of ROUTES.trim().split("\n")) {
      const [below, method, request, response] = line.split(" ");
      routes.set(`/v3/${below}`, {
        method: `/${method}`,
        request: request.replace("*", ""),
        response: response.replace("*", ""),
        takesMany: request.endsWith("*"),
        sendsMany: response.endsWith("*"),
      });
    }
  }
  return routes.get(path.replace(/^\/v3beta\//, "/v3/"));
}
