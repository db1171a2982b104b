import type {
  ActivityResult,
  ActivitySample,
  BrowsePage,
  HoldSummary,
  ProblemList,
  QueueDetail,
  QueueEntrySummary,
  QueueSummary,
  ResultOf,
  SessionSummary,
  SettingSummary,
  SettingTreeEntry,
  SyncedKey,
} from '@latchkey/contracts';

export type BrowseSchemas = {
  QueueEntrySummary: QueueEntrySummary;
  QueueSummary: QueueSummary;
  HoldSummary: HoldSummary;
  SettingSummary: SettingSummary;
  ActivitySample: ActivitySample;
  BrowseLocksResponse: BrowsePage<QueueSummary>;
  BrowseElectionsResponse: BrowsePage<QueueSummary>;
  BrowseQueueResponse: QueueDetail;
  BrowseSettingsResponse: BrowsePage<SettingTreeEntry>;
  BrowseSettingResponse: { readonly setting: SettingSummary | null };
  BrowseChangesResponse: BrowsePage<SettingSummary>;
  BrowseSessionsResponse: BrowsePage<SessionSummary>;
  BrowseSyncedResponse: BrowsePage<SyncedKey>;
  GetActivityResponse: ActivityResult;
  ListInstancesResponse: ResultOf<'instanceList'>;
  ListProblemsResponse: ProblemList;
};
