// The response of /api/partitions.

export interface MapBroker {
  id: number;
  rack: string | null;
  up: boolean;
  leaders: number;
  replicas: number;
}

export interface MapRow {
  topic: string;
  partition: number;
  leader: number | null;
  replicas: number[];
  isr: number[];
  log_start: number | null;
  high_watermark: number | null;
  log_ends: Record<number, number | undefined>;
}

export interface MapPage {
  brokers: MapBroker[];
  total: number;
  partitions: MapRow[];
}
