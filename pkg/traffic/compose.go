package traffic

// LabelNoCopy begins the names of labels beside LabelCompose. Each holds a path at which an empty
// persistent volume does not get the image's files.
const LabelNoCopy = "DCOS_COMPOSE_NOCOPY_"
