// Events of a code host.
import { about, iso, type Made, nulls, type Random, START } from './random.ts';

const links = (base: string, names: string) =>
  Object.fromEntries(names.split(' ').map((name) => [`${name}_url`, `${base}/${name}{/id}`]));

export function code(seed: number, _n: number, r: Random, ms: number): Made {
  const user = (number: number) => {
    const u = about(seed, 'user', number);
    const [login, id] = [u.word(), u.int(1e5, 2e8)];
    return {
      login,
      id,
      node_id: `U_${u.text(14)}`,
      avatar_url: `https://avatars.code.example/u/${id}?v=4`,
      html_url: `https://code.example/${login}`,
      ...links(
        `https://api.code.example/users/${login}`,
        'followers following gists starred subscriptions organizations repos events received_events',
      ),
      type: 'User',
      site_admin: false,
    };
  };
  const p = about(seed, 'repository', r.skewed(300));
  const owner = user(-p.int(1, 20));
  const name = `${owner.login}/${p.word()}-${p.word()}`;
  const api = `https://api.code.example/repos/${name}`;
  const repository = {
    id: p.int(1e8, 9e8),
    node_id: `R_${p.text(14)}`,
    full_name: name,
    private: true,
    owner,
    description: p.words(9),
    fork: false,
    ...links(
      api,
      'forks keys collaborators teams hooks issue_events events assignees branches tags blobs git_tags git_refs trees statuses languages stargazers contributors subscribers subscription commits git_commits comments issue_comment contents compare merges archive downloads issues pulls milestones notifications labels releases deployments',
    ),
    created_at: iso(START - p.int(0, 2e11)),
    updated_at: iso(ms - r.int(0, 9e7)),
    pushed_at: iso(ms - r.int(0, 9e6)),
    size: p.int(100, 9e5) + r.int(0, 99),
    stargazers_count: p.int(0, 900),
    open_issues_count: r.int(0, 200),
    default_branch: 'main',
    ...nulls('homepage mirror_url license'),
  };
  const [sender, type, number] = [
    user(r.skewed(2_000)),
    r.pick(['push', 'push', 'issue_comment', 'check_run', 'check_run', 'pull_request'] as const),
    r.int(1, 20_000),
  ];
  const author = { name: sender.login, email: `${sender.login}@code.example`, username: sender.login };
  const commit = (id = r.hex(40)) => ({
    id,
    tree_id: r.hex(40),
    distinct: true,
    message: r.words(r.int(4, 30)),
    timestamp: iso(ms - r.int(0, 9e6)),
    url: `https://code.example/${name}/commit/${id}`,
    author,
    committer: author,
    added: [],
    removed: [],
    modified: Array.from({ length: r.int(1, 6) }, () => `src/${r.words(2).replace(' ', '/')}.ts`),
  });
  const thread = () => ({
    id: r.int(2e9, 3e9),
    node_id: `I_${r.text(16)}`,
    number,
    title: r.words(7),
    user: user(r.skewed(2_000)),
    body: r.words(r.int(10, 200)),
    state: 'open',
    ...links(`${api}/issues/${number}`, 'labels comments events timeline'),
    created_at: iso(ms - r.int(0, 9e8)),
    updated_at: iso(ms),
    ...nulls('closed_at milestone assignee'),
  });
  const branch = () => ({ ref: r.words(3).replaceAll(' ', '-'), sha: r.hex(40), user: owner, repo: repository });
  const fields = {
    push: () => ({
      ref: 'refs/heads/main',
      before: r.hex(40),
      after: r.hex(40),
      commits: Array.from({ length: 1 + r.skewed(6) }, () => commit()),
      head_commit: commit(),
    }),
    issue_comment: () => ({ action: 'created', issue: thread(), comment: thread() }),
    check_run: () => ({
      action: 'completed',
      check_run: {
        id: r.int(3e10, 4e10),
        head_sha: r.hex(40),
        external_id: r.uuid(),
        conclusion: r.pick(['success', 'failure']),
        started_at: iso(ms - r.int(0, 9e5)),
        app: { owner },
      },
    }),
    pull_request: () => ({
      action: r.pick(['opened', 'synchronize', 'closed']),
      pull_request: { ...thread(), head: branch(), base: branch(), merge_commit_sha: r.hex(40) },
    }),
  }[type]();
  const key = r.uuid();
  return {
    key,
    headers: { 'x-event-id': key, 'x-topic': type },
    body: JSON.stringify({ ...fields, repository, sender }),
  };
}
