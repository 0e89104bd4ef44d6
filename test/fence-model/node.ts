// A Redis node, as far as the fence is concerned: its users, its link to a master, and its items in memory and on disk.
export type Item = number;
type Disk = { items: readonly Item[]; users: readonly string[]; isStale: boolean };
/** `master` has accepted the password. The data comes later. */
type Link = { readonly master: ModelNode; readonly run: number; history: string | null };

const PASSWORD = 'secret';

export class ModelNode {
  readonly address: string;
  isUp = false;
  /** Counts its starts. */
  run = 0;
  follows: ModelNode | null = null;
  link: Link | null = null;
  items: readonly Item[] = [];
  /** The replication id. */
  history = '';
  isRewriting = false;
  /** How far each replica has confirmed. An entry can outlive its link, because the master notices late. */
  readonly replicas = new Map<string, number>();
  users = new Set<string>();
  offered: readonly string[] = [];
  masterauth = PASSWORD;
  /** The connections of keepers that can change marks. */
  sessions = new Set<object>();
  disk: Disk = { items: [], users: [], isStale: false };
  #histories = 0;

  constructor(address: string) {
    this.address = address;
  }

  /** As ops/redis/marks.sh does it. Two controls each take a rule out. */
  start(follows: ModelNode | null, control: string): void {
    const keepsOffers = control === 'offers-survive-a-restart';
    const kept = keepsOffers ? /^fence\/(?!copy\/memory)/ : /^fence\/(requires\/|holds\/|copy\/stale)/;
    const marks = this.disk.users.filter((user) => kept.test(user));
    const hasLostMarks = this.run > 0 && this.disk.users.length === 0;
    if (hasLostMarks && control !== 'empty-node-follows') marks.push('fence/requires/lost/0');
    this.users = new Set(['fencer', 'fence', ...marks, ...(this.disk.isStale ? ['fence/copy/stale'] : [])]);
    const levels = marks.filter((user) => user.startsWith('fence/requires/')).map((user) => user.split('/').slice(2));
    const level = levels.toSorted((a, b) => Number(b[1]) - Number(a[1]))[0];
    this.masterauth = level === undefined ? PASSWORD : `${PASSWORD}/level/${level.join('/')}`;
    if (!keepsOffers) this.offered = [];
    this.disk = { items: this.disk.items, users: [...this.users], isStale: false };
    this.items = this.disk.items;
    this.isUp = true;
    this.isRewriting = false;
    this.run++;
    this.#newHistory();
    this.follows = follows;
  }

  kill(): void {
    this.isUp = false;
    this.link = null;
    this.sessions = new Set();
    this.disk.isStale ||= this.isRewriting;
  }

  /** REPLICAOF; null for NO ONE. */
  follow(master: ModelNode | null): void {
    if (master === null && this.follows !== null) this.#newHistory();
    this.follows = master;
    this.link = null;
  }

  /** One step of replication: log in, get a copy, or get further items and confirm them. */
  replicate(): void {
    const master = this.follows;
    if (master === null || !master.isUp) return;
    const { link } = this;
    if (link === null) {
      const canServe = master.follows === null || master.isLinked;
      const isAccepted = this.masterauth === PASSWORD || master.offered.includes(this.masterauth);
      if (canServe && isAccepted) this.link = { master, run: master.run, history: null };
    } else if (link.run !== master.run || (link.history ?? master.history) !== master.history) {
      this.link = null;
    } else {
      if (link.history === null) this.#copy(master);
      link.history = master.history;
      this.#store(master.items);
      master.replicas.set(this.address, this.items.length);
    }
  }

  finishRewrite(): void {
    this.isRewriting = false;
    this.#store(this.items);
  }

  write(item: Item): void {
    if (this.follows !== null) throw new Error('READONLY');
    this.#store([...this.items, item]);
  }

  get isLinked(): boolean {
    return this.link !== null && this.link.history !== null;
  }

  /** The commands of keepers and instances. `session` is the connection. */
  answer(session: object, [name, verb, ...rest]: readonly string[]): unknown {
    const [user = ''] = rest;
    if (name === 'INFO') return this.#info();
    if (name === 'ROLE') return this.#role();
    if (name === 'CONFIG' && verb === 'GET') return ['masterauth', this.masterauth];
    if (verb === 'USERS') return [...this.users].toSorted();
    if (name === 'CONFIG') this.masterauth = rest.at(-1) as string;
    else if (name === 'CLIENT') this.sessions = new Set([session]);
    else if (verb === 'SAVE') this.disk.users = [...this.users];
    else if (verb === 'DELUSER') this.users.delete(user);
    else if (user === 'follower') this.offered = rest.slice(3).map((password) => password.slice(1));
    else if (verb === 'SETUSER') this.users.add(user);
    return 'OK';
  }

  #copy(master: ModelNode): void {
    // Redis continues only a history that it knows, so never after a restart.
    const continues = this.items.every((item, i) => master.items[i] === item) && this.users.has('fence/copy/memory');
    this.isRewriting ||= !continues;
    if (this.history !== master.history) this.replicas.clear();
    this.history = master.history;
  }

  #store(items: readonly Item[]): void {
    this.items = items;
    if (!this.isRewriting) this.disk.items = items;
  }

  #newHistory(): void {
    this.history = `${this.address}-${++this.#histories}`;
    this.replicas.clear();
  }

  #role(): unknown {
    if (this.follows !== null) return ['slave'];
    return ['master', this.items.length, [...this.replicas].map(([node, offset]) => [...node.split(':'), offset])];
  }

  #info(): string {
    const [host, port] = this.follows?.address.split(':') ?? [];
    return [
      'loading:0',
      `role:${this.follows === null ? 'master' : 'slave'}`,
      `master_host:${host}\r\nmaster_port:${port}`,
      `master_link_status:${this.isLinked ? 'up' : 'down'}`,
      `master_sync_in_progress:${Number(this.link !== null && !this.isLinked)}`,
      `master_replid:${this.history}`,
      `master_repl_offset:${this.items.length}\r\nslave_repl_offset:${this.items.length}`,
      `aof_rewrite_in_progress:${Number(this.isRewriting)}`,
    ].join('\r\n');
  }
}
