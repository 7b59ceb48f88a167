/** The Services through which clients reach a cluster, and their addresses in status. */
import type { Labels } from "../runtime/objects.ts";

/** Each field but the labels and annotations sets the Service's field of the same name. */
interface ServiceOptions {
  readonly type?: "ClusterIP" | "NodePort" | "LoadBalancer";
  readonly labels?: Labels;
  readonly annotations?: Labels;
  readonly loadBalancerClass?: string;
  readonly loadBalancerSourceRanges?: readonly string[];
  readonly allocateLoadBalancerNodePorts?: boolean;
  readonly externalTrafficPolicy?: "Cluster" | "Local";
  readonly ipFamilyPolicy?: "SingleStack" | "PreferDualStack" | "RequireDualStack";
  readonly ipFamilies?: readonly ("IPv4" | "IPv6")[];
}

export interface ClientServiceSpec extends ServiceOptions {
  /** The DNS name that clients outside Kubernetes use. */
  readonly host?: string;
  readonly nodePort?: number;
}

/** `{index}` in the host template and in annotation values stands for the Service's number. */
export interface MemberServicesSpec extends ServiceOptions {
  readonly hostTemplate?: string;
  /** By index. Kubernetes chooses the ports of further Services. */
  readonly nodePorts?: readonly number[];
}

export interface ServiceStatus {
  readonly name: string;
  /** The member behind a member Service. Absent while none is assigned. */
  readonly member?: string;
  /** Absent while Kubernetes has assigned no address. */
  readonly url?: string;
}

/** Addresses that Kubernetes assigned. The members' certificate includes them. */
export interface ExternalAddresses {
  readonly loadBalancers?: readonly string[];
  /** Nodes on which members run or ran, the newest first. */
  readonly nodes?: readonly string[];
}
